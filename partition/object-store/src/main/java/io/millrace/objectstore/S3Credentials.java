package io.millrace.objectstore;

import java.io.Closeable;
import java.util.Collections;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProviderChain;
import software.amazon.awssdk.auth.credentials.ContainerCredentialsProvider;
import software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.auth.credentials.ProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.SystemPropertyCredentialsProvider;
import software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.SdkSystemSetting;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.profiles.ProfileFileSystemSetting;
import software.amazon.awssdk.utils.IoUtils;

/**
 * The source of an S3 client's credentials. Thread-safe.
 *
 * <p>The SDK's default chain skips a source that fails, hides the reason, and uses the next one. The last is the role
 * of the machine, which has other rights. The first source that is configured, in the order of that chain, is therefore
 * the only one that is used.
 *
 * @param advice returns what to do about a failure of the provider
 */
record S3Credentials(AwsCredentialsProvider provider, Function<RuntimeException, String> advice) implements Closeable {
    /** A profile without any of these properties only has other settings, such as the region. */
    private static final Set<String> CREDENTIAL_PROPERTIES =
            Set.of("aws_access_key_id", "role_arn", "credential_process", "sso_role_name", "login_session");

    static S3Credentials fromEnvironment() {
        return accessKey()
                .or(S3Credentials::webIdentity)
                .or(S3Credentials::profile)
                .or(S3Credentials::container)
                .orElseGet(S3Credentials::unconfigured);
    }

    private static Optional<S3Credentials> accessKey() {
        return valueOf(SdkSystemSetting.AWS_ACCESS_KEY_ID)
                .map(_ -> new S3Credentials(
                        AwsCredentialsProviderChain.of(
                                SystemPropertyCredentialsProvider.create(),
                                EnvironmentVariableCredentialsProvider.create()),
                        _ -> "AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY; set both or neither"));
    }

    private static Optional<S3Credentials> webIdentity() {
        return valueOf(SdkSystemSetting.AWS_WEB_IDENTITY_TOKEN_FILE)
                .flatMap(_ -> valueOf(SdkSystemSetting.AWS_ROLE_ARN))
                .map(role -> new S3Credentials(
                        WebIdentityTokenFileCredentialsProvider.create(),
                        failure -> "STS has issued no credentials for the role " + role + "; " + stsAdvice(failure)));
    }

    private static String stsAdvice(RuntimeException failure) {
        if (!(failure instanceof AwsServiceException response)) {
            return "check AWS_WEB_IDENTITY_TOKEN_FILE, and that STS is reachable";
        }
        return switch (String.valueOf(response.awsErrorDetails().errorCode())) {
            case "AccessDenied" -> "allow this service account in the role's trust policy";
            case "InvalidIdentityToken" -> "check the OIDC provider in IAM, and the token's audience";
            case "ExpiredTokenException" -> "renew the token in AWS_WEB_IDENTITY_TOKEN_FILE";
            default -> "check AWS_ROLE_ARN, or try again later";
        };
    }

    /** A profile that the user has named counts as configured even if it is missing. */
    private static Optional<S3Credentials> profile() {
        String name = ProfileFileSystemSetting.AWS_PROFILE.getStringValueOrThrow();
        boolean isConfigured = ProfileFile.defaultProfileFile()
                .profile(name)
                .map(profile -> !Collections.disjoint(profile.properties().keySet(), CREDENTIAL_PROPERTIES))
                .orElse(!name.isBlank() && !name.equals("default"));
        if (!isConfigured) {
            return Optional.empty();
        }
        return Optional.of(new S3Credentials(
                ProfileCredentialsProvider.create(),
                _ -> "the AWS profile '" + name + "' has provided no credentials; check AWS_PROFILE and the profile,"
                        + " which must not use SSO"));
    }

    private static Optional<S3Credentials> container() {
        return valueOf(SdkSystemSetting.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI)
                .or(() -> valueOf(SdkSystemSetting.AWS_CONTAINER_CREDENTIALS_FULL_URI))
                .map(_ -> new S3Credentials(
                        ContainerCredentialsProvider.builder().build(),
                        _ -> "the agent of EKS Pod Identity or ECS has provided no credentials; check that it is"
                                + " running, and the role's trust policy"));
    }

    /** The chain ends with the role of the machine. It starts again for each request, to find a new profile. */
    private static S3Credentials unconfigured() {
        return new S3Credentials(
                DefaultCredentialsProvider.builder()
                        .reuseLastProviderEnabled(false)
                        .build(),
                _ -> "found no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or role");
    }

    private static Optional<String> valueOf(SdkSystemSetting setting) {
        return setting.getStringValue().filter(value -> !value.isBlank());
    }

    @Override
    public void close() {
        IoUtils.closeIfCloseableV2(provider, null);
    }
}
