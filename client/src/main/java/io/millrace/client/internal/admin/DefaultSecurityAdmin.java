package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.SecurityAdmin;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateUserRequest;
import io.millrace.protocol.v1.DeleteAclsRequest;
import io.millrace.protocol.v1.DeleteUserRequest;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.protocol.v1.ListQuotasRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;

/** The implementation of {@link SecurityAdmin}. It builds the requests and waits for the responses. Thread-safe. */
public final class DefaultSecurityAdmin implements SecurityAdmin {
    private final RetryingCaller caller;

    public DefaultSecurityAdmin(RetryingCaller caller) {
        this.caller = caller;
    }

    @Override
    public void createUser(String name, String password, boolean superUser) {
        CreateUserRequest request = CreateUserRequest.newBuilder()
                .setName(name)
                .setPassword(password)
                .setSuperUser(superUser)
                .build();
        call(SecurityServiceGrpc.getCreateUserMethod(), request);
    }

    @Override
    public void deleteUser(String name) {
        call(
                SecurityServiceGrpc.getDeleteUserMethod(),
                DeleteUserRequest.newBuilder().setName(name).build());
    }

    @Override
    public void createAcls(Collection<Acl> acls) {
        call(
                SecurityServiceGrpc.getCreateAclsMethod(),
                CreateAclsRequest.newBuilder().addAllAcls(bindings(acls)).build());
    }

    @Override
    public void deleteAcls(Collection<Acl> acls) {
        call(
                SecurityServiceGrpc.getDeleteAclsMethod(),
                DeleteAclsRequest.newBuilder().addAllAcls(bindings(acls)).build());
    }

    @Override
    public List<Acl> listAcls() {
        return call(SecurityServiceGrpc.getListAclsMethod(), ListAclsRequest.getDefaultInstance())
                .getAclsList()
                .stream()
                .map(AclConversions::fromProto)
                .toList();
    }

    @Override
    public Quota alterQuota(QuotaEntity entity, Quota change) {
        var response = call(SecurityServiceGrpc.getAlterQuotaMethod(), QuotaConversions.toRequest(entity, change));
        return QuotaConversions.limits(response.getQuota());
    }

    @Override
    public SortedMap<QuotaEntity, Quota> listAllQuotas() {
        return QuotaConversions.byEntity(
                call(SecurityServiceGrpc.getListQuotasMethod(), ListQuotasRequest.getDefaultInstance()));
    }

    private static List<AclBinding> bindings(Collection<Acl> acls) {
        return acls.stream().map(AclConversions::toProto).toList();
    }

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.send(method, request));
    }
}
