using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Graft.Grpc;

/// <summary>
/// A server interceptor that converts Graft exceptions to gRPC statuses, with the codes and details described in
/// <c>graft.proto</c>.
/// </summary>
/// <remarks>
/// The <c>graft.v1.Group</c> and <c>graft.v1.Members</c> services already use this interceptor. To add it to your own
/// services that call a node: <c>builder.Services.AddGrpc(options =&gt;
/// options.Interceptors.Add&lt;GraftFailureInterceptor&gt;())</c>.
/// </remarks>
public sealed class GraftFailureInterceptor : Interceptor
{
    /// <inheritdoc/>
    public override async Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(continuation);
        try
        {
            return await continuation(request, context);
        }
        catch (GraftException failure)
        {
            throw RpcFailure.Of(failure);
        }
    }

    /// <inheritdoc/>
    public override async Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(continuation);
        try
        {
            await continuation(request, responseStream, context);
        }
        catch (GraftException failure)
        {
            throw RpcFailure.Of(failure);
        }
    }

    /// <inheritdoc/>
    public override async Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(continuation);
        try
        {
            return await continuation(requestStream, context);
        }
        catch (GraftException failure)
        {
            throw RpcFailure.Of(failure);
        }
    }

    /// <inheritdoc/>
    public override async Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(continuation);
        try
        {
            await continuation(requestStream, responseStream, context);
        }
        catch (GraftException failure)
        {
            throw RpcFailure.Of(failure);
        }
    }
}
