using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Graft.Grpc;

/// <summary>Extension methods for calling the typed state machines that <c>AddGraft</c> registers in a host.</summary>
/// <remarks>
/// Client and server must use the same types, or types with the same JSON representation under
/// <see cref="JsonSerializerOptions.Web"/>.
/// </remarks>
public static class GraftGrpcClientJson
{
    private const string Reflection =
        "Serializes JSON with reflection. In a trimmed or Native AOT application, serialize the data yourself and "
        + "call WriteAsync and QueryAsync.";

    /// <summary>
    /// Replicates a command and returns the state machine's result. The command is applied only once, even if it has to
    /// be resent.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="command">The command.</param>
    /// <param name="timeout">The timeout for the whole call, at most one day, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <typeparam name="TCommand">The state machine's command type.</typeparam>
    /// <typeparam name="TResult">The state machine's result type.</typeparam>
    /// <exception cref="JsonException">
    /// The result is not a valid <typeparamref name="TResult"/>. The command did take effect.
    /// </exception>
    /// <inheritdoc cref="GraftGrpcClient.WriteAsync(ReadOnlyMemory{byte}, TimeSpan, CancellationToken)"
    /// path="/exception"/>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static async ValueTask<TResult> ProposeAsync<TCommand, TResult>(
        this GraftGrpcClient client,
        TCommand command,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(client);
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(command, JsonSerializerOptions.Web);
        WriteResult written = await client.WriteAsync(bytes, timeout, cancellation);
        return JsonSerializer.Deserialize<TResult>(written.Answer.Span, JsonSerializerOptions.Web)!;
    }

    /// <summary>
    /// Queries a state machine that implements <see cref="IRemoteQueries"/>. Queries change nothing, so they are safe
    /// to retry.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The consistency level. The default is linearizable.</param>
    /// <param name="timeout">The timeout for the whole call, at most one day, or zero for the default.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <typeparam name="TQuery">The query type.</typeparam>
    /// <typeparam name="TAnswer">The result type.</typeparam>
    /// <exception cref="JsonException">The result is not a valid <typeparamref name="TAnswer"/>.</exception>
    /// <inheritdoc cref="GraftGrpcClient.QueryAsync" path="/exception"/>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static async ValueTask<TAnswer> AskAsync<TQuery, TAnswer>(
        this GraftGrpcClient client,
        TQuery query,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(client);
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(query, JsonSerializerOptions.Web);
        QueryResult result = await client.QueryAsync(bytes, consistency, timeout, cancellation);
        return JsonSerializer.Deserialize<TAnswer>(result.Answer.Span, JsonSerializerOptions.Web)!;
    }
}
