package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.SecurityAdmin;
import io.millrace.client.admin.UsageReport;
import io.millrace.client.admin.UserListing;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.protobuf.CertificateConversions;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.AlterUserRequest;
import io.millrace.protocol.v1.CheckAclRequest;
import io.millrace.protocol.v1.CheckAclResponse;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateUserRequest;
import io.millrace.protocol.v1.DeleteAclsRequest;
import io.millrace.protocol.v1.DeleteUserRequest;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.GetIdentityResponse;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.protocol.v1.ListQuotasRequest;
import io.millrace.protocol.v1.ListRevokedCertificatesRequest;
import io.millrace.protocol.v1.ListUsageRequest;
import io.millrace.protocol.v1.ListUsersRequest;
import io.millrace.protocol.v1.OwnerUsage;
import io.millrace.protocol.v1.RevokeCertificateRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.UnrevokeCertificateRequest;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The implementation of {@link SecurityAdmin}. It builds the requests and waits for the responses. Thread-safe. */
public final class DefaultSecurityAdmin implements SecurityAdmin {
    private final RetryingCaller caller;

    public DefaultSecurityAdmin(RetryingCaller caller) {
        this.caller = caller;
    }

    @Override
    public Identity identity() {
        GetIdentityResponse identity =
                read(SecurityServiceGrpc.getGetIdentityMethod(), GetIdentityRequest.getDefaultInstance());
        return new Identity(Principal.parse(identity.getPrincipal()), identity.getMechanism(), identity.getSuperUser());
    }

    @Override
    public UserListing createUser(String name, String password, boolean superUser) {
        CreateUserRequest request = CreateUserRequest.newBuilder()
                .setName(name)
                .setPassword(password)
                .setSuperUser(superUser)
                .build();
        return user(change(SecurityServiceGrpc.getCreateUserMethod(), request).getUser());
    }

    @Override
    public UserListing alterUser(String name, @Nullable String password, @Nullable Boolean superUser) {
        AlterUserRequest.Builder request = AlterUserRequest.newBuilder().setName(name);
        Optional.ofNullable(password).ifPresent(request::setPassword);
        Optional.ofNullable(superUser).ifPresent(request::setSuperUser);
        return user(change(SecurityServiceGrpc.getAlterUserMethod(), request.build())
                .getUser());
    }

    @Override
    public void deleteUser(String name) {
        var unused = change(
                SecurityServiceGrpc.getDeleteUserMethod(),
                DeleteUserRequest.newBuilder().setName(name).build());
    }

    @Override
    public List<UserListing> listUsers() {
        return read(SecurityServiceGrpc.getListUsersMethod(), ListUsersRequest.getDefaultInstance())
                .getUsersList()
                .stream()
                .map(DefaultSecurityAdmin::user)
                .toList();
    }

    @Override
    public void createAcls(Collection<Acl> acls) {
        var unused = change(
                SecurityServiceGrpc.getCreateAclsMethod(),
                CreateAclsRequest.newBuilder().addAllAcls(bindings(acls)).build());
    }

    @Override
    public void deleteAcls(Collection<Acl> acls) {
        var unused = change(
                SecurityServiceGrpc.getDeleteAclsMethod(),
                DeleteAclsRequest.newBuilder().addAllAcls(bindings(acls)).build());
    }

    @Override
    public List<Acl> listAcls(
            @Nullable Principal principal, Resource.@Nullable Type resourceType, String resourceName) {
        ListAclsRequest.Builder request = ListAclsRequest.newBuilder()
                .setPrincipal(Objects.toString(principal, ""))
                .setResourceName(resourceName);
        if (resourceType != null) {
            request.setResourceType(AclConversions.toProto(resourceType));
        }
        return read(SecurityServiceGrpc.getListAclsMethod(), request.build()).getAclsList().stream()
                .map(AclConversions::fromProto)
                .toList();
    }

    @Override
    public AclCheck checkAcl(@Nullable Principal principal, String host, Operation operation, Resource resource) {
        CheckAclRequest request = CheckAclRequest.newBuilder()
                .setPrincipal(Objects.toString(principal, ""))
                .setHost(host)
                .setOperation(AclConversions.toProto(operation))
                .setResourceType(AclConversions.toProto(resource.type()))
                .setResourceName(resource.name())
                .build();
        CheckAclResponse decision = read(SecurityServiceGrpc.getCheckAclMethod(), request);
        return new AclCheck(
                decision.getAllowed(),
                decision.getSuperUser(),
                decision.hasRule() ? Optional.of(AclConversions.fromProto(decision.getRule())) : Optional.empty());
    }

    @Override
    public Quota alterQuota(Principal principal, Quota change) {
        return alterQuota(QuotaEntity.of(principal), change);
    }

    @Override
    public Quota alterQuota(QuotaEntity entity, Quota change) {
        var request = QuotaConversions.toRequest(entity, change);
        return QuotaConversions.limits(
                change(SecurityServiceGrpc.getAlterQuotaMethod(), request).getQuota());
    }

    @Override
    public SortedMap<Principal, Quota> listQuotas() {
        SortedMap<Principal, Quota> quotas = new TreeMap<>();
        read(SecurityServiceGrpc.getListQuotasMethod(), ListQuotasRequest.getDefaultInstance())
                .getQuotasList()
                .forEach(it -> quotas.put(Principal.parse(it.getPrincipal()), QuotaConversions.limits(it)));
        return Collections.unmodifiableSortedMap(quotas);
    }

    @Override
    public SortedMap<QuotaEntity, Quota> listAllQuotas() {
        var listed = read(SecurityServiceGrpc.getListQuotasMethod(), ListQuotasRequest.getDefaultInstance());
        SortedMap<QuotaEntity, Quota> quotas = new TreeMap<>();
        Stream.concat(listed.getQuotasList().stream(), listed.getClientQuotasList().stream())
                .forEach(it -> quotas.put(QuotaConversions.entity(it), QuotaConversions.limits(it)));
        return Collections.unmodifiableSortedMap(quotas);
    }

    @Override
    public UsageReport usage() {
        var listed = read(SecurityServiceGrpc.getListUsageMethod(), ListUsageRequest.getDefaultInstance());
        return new UsageReport(
                listed.getBrokerId(),
                listed.getOwnersList().stream().map(DefaultSecurityAdmin::owner).toList());
    }

    private static UsageReport.Owner owner(OwnerUsage usage) {
        return new UsageReport.Owner(
                Principal.ofOwner(usage.getPrincipal()),
                usage.getStoredBytes(),
                usage.hasStorageQuotaBytes() ? OptionalLong.of(usage.getStorageQuotaBytes()) : OptionalLong.empty(),
                usage.getCapacitiesList().stream()
                        .map(share -> new UsageReport.Share(share.getName(), share.getUsed(), share.getFairShare()))
                        .toList());
    }

    @Override
    public void revokeCertificate(CertificateId certificate, boolean force) {
        var request = RevokeCertificateRequest.newBuilder().setCertificate(CertificateConversions.toProto(certificate));
        var unused = change(
                SecurityServiceGrpc.getRevokeCertificateMethod(),
                request.setForce(force).build());
    }

    @Override
    public void unrevokeCertificate(CertificateId certificate) {
        var request =
                UnrevokeCertificateRequest.newBuilder().setCertificate(CertificateConversions.toProto(certificate));
        var unused = change(SecurityServiceGrpc.getUnrevokeCertificateMethod(), request.build());
    }

    @Override
    public List<CertificateId> listRevokedCertificates() {
        var request = ListRevokedCertificatesRequest.getDefaultInstance();
        return read(SecurityServiceGrpc.getListRevokedCertificatesMethod(), request).getCertificatesList().stream()
                .map(CertificateConversions::fromProto)
                .toList();
    }

    private static UserListing user(io.millrace.protocol.v1.UserListing user) {
        return new UserListing(user.getName(), user.getSuperUser(), user.getMechanismsList());
    }

    private static List<AclBinding> bindings(Collection<Acl> acls) {
        return acls.stream().map(AclConversions::toProto).toList();
    }

    private <ReqT, RespT> RespT read(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.read(method, request));
    }

    /** A change is not repeated after an unknown outcome, because it could undo another administrator's later one. */
    private <ReqT, RespT> RespT change(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.change(method, request, false));
    }
}
