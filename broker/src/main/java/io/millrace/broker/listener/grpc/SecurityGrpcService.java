package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.AlterQuotaResponse;
import io.millrace.protocol.v1.AlterUserRequest;
import io.millrace.protocol.v1.AlterUserResponse;
import io.millrace.protocol.v1.CheckAclRequest;
import io.millrace.protocol.v1.CheckAclResponse;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateAclsResponse;
import io.millrace.protocol.v1.CreateUserRequest;
import io.millrace.protocol.v1.CreateUserResponse;
import io.millrace.protocol.v1.DeleteAclsRequest;
import io.millrace.protocol.v1.DeleteAclsResponse;
import io.millrace.protocol.v1.DeleteUserRequest;
import io.millrace.protocol.v1.DeleteUserResponse;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.GetIdentityResponse;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.protocol.v1.ListAclsResponse;
import io.millrace.protocol.v1.ListQuotasRequest;
import io.millrace.protocol.v1.ListQuotasResponse;
import io.millrace.protocol.v1.ListRevokedCertificatesRequest;
import io.millrace.protocol.v1.ListRevokedCertificatesResponse;
import io.millrace.protocol.v1.ListUsageRequest;
import io.millrace.protocol.v1.ListUsageResponse;
import io.millrace.protocol.v1.ListUsersRequest;
import io.millrace.protocol.v1.ListUsersResponse;
import io.millrace.protocol.v1.RevokeCertificateRequest;
import io.millrace.protocol.v1.RevokeCertificateResponse;
import io.millrace.protocol.v1.SecurityServicePowerApi;
import io.millrace.protocol.v1.UnrevokeCertificateRequest;
import io.millrace.protocol.v1.UnrevokeCertificateResponse;
import io.millrace.requests.security.SecurityApi;
import io.millrace.requests.security.UsageApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link SecurityApi} and {@link UsageApi}. */
final class SecurityGrpcService implements SecurityServicePowerApi {
    private final SecurityApi api;
    private final UsageApi usage;

    SecurityGrpcService(SecurityApi api, UsageApi usage) {
        this.api = api;
        this.usage = usage;
    }

    @Override
    public CompletionStage<GetIdentityResponse> getIdentity(GetIdentityRequest request, Metadata metadata) {
        return api.getIdentity(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<CreateUserResponse> createUser(CreateUserRequest request, Metadata metadata) {
        return api.createUser(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<AlterUserResponse> alterUser(AlterUserRequest request, Metadata metadata) {
        return api.alterUser(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeleteUserResponse> deleteUser(DeleteUserRequest request, Metadata metadata) {
        return api.deleteUser(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListUsersResponse> listUsers(ListUsersRequest request, Metadata metadata) {
        return api.listUsers(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<CreateAclsResponse> createAcls(CreateAclsRequest request, Metadata metadata) {
        return api.createAcls(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeleteAclsResponse> deleteAcls(DeleteAclsRequest request, Metadata metadata) {
        return api.deleteAcls(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListAclsResponse> listAcls(ListAclsRequest request, Metadata metadata) {
        return api.listAcls(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<CheckAclResponse> checkAcl(CheckAclRequest request, Metadata metadata) {
        return api.checkAcl(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<AlterQuotaResponse> alterQuota(AlterQuotaRequest request, Metadata metadata) {
        return api.alterQuota(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListQuotasResponse> listQuotas(ListQuotasRequest request, Metadata metadata) {
        return api.listQuotas(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListUsageResponse> listUsage(ListUsageRequest request, Metadata metadata) {
        return usage.listUsage(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<RevokeCertificateResponse> revokeCertificate(
            RevokeCertificateRequest request, Metadata metadata) {
        return api.revokeCertificate(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<UnrevokeCertificateResponse> unrevokeCertificate(
            UnrevokeCertificateRequest request, Metadata metadata) {
        return api.unrevokeCertificate(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListRevokedCertificatesResponse> listRevokedCertificates(
            ListRevokedCertificatesRequest request, Metadata metadata) {
        return api.listRevokedCertificates(request, CallContexts.of(metadata));
    }
}
