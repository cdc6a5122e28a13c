using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Graft.Client;

/// <summary>
/// Extension methods for calling the typed state machines of <c>AddGraft</c> from outside the cluster.
/// </summary>
/// <remarks>
/// The client and the nodes must use the same types, or types with the same JSON representation
/// (<see cref="JsonSerializerOptions.Web"/>).
/// </remarks>
public static class GraftClientJson
{
    private const string Reflection =
        "Uses reflection-based JSON serialization. In trimmed or AOT-compiled applications, call WriteAsync and "
        + "QueryAsync with bytes instead.";

    /// <summary>
    /// Replicates a command and returns the state machine's result. The command is applied at most once, even if the
    /// client has to resend the request.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="command">The command.</param>
    /// <param name="timeout">
    /// The timeout for the whole call, at most <see cref="GraftClient.TimeoutMax"/>, or zero for the default.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <typeparam name="TCommand">The state machine's command type.</typeparam>
    /// <typeparam name="TResult">The state machine's result type.</typeparam>
    /// <exception cref="JsonException">
    /// The result cannot be read as <typeparamref name="TResult"/>. The command took effect.
    /// </exception>
    /// <inheritdoc cref="GraftClient.WriteAsync(ReadOnlyMemory{byte}, TimeSpan, CancellationToken)" path="/exception"/>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static async ValueTask<TResult> ProposeAsync<TCommand, TResult>(
        this GraftClient client,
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
    /// Queries a state machine that implements <c>IRemoteQueries</c>. A query changes nothing, so retrying is safe.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="timeout">
    /// The timeout for the whole call, at most <see cref="GraftClient.TimeoutMax"/>, or zero for the default.
    /// </param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <typeparam name="TQuery">The type of the query.</typeparam>
    /// <typeparam name="TAnswer">The type of the result.</typeparam>
    /// <exception cref="JsonException">The result cannot be read as <typeparamref name="TAnswer"/>.</exception>
    /// <inheritdoc cref="GraftClient.QueryAsync" path="/exception"/>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static async ValueTask<TAnswer> AskAsync<TQuery, TAnswer>(
        this GraftClient client,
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
