using System.Text.Json;

namespace Graft;

/// <summary>
/// Lets clients outside the cluster query a typed state machine. Implement
/// <see cref="IRemoteQueries{TQuery, TAnswer}"/> for typed queries, or this interface to use a format other than JSON.
/// </summary>
public interface IRemoteQueries
{
    /// <summary>Runs a query against the current state. Must not modify the state.</summary>
    /// <param name="query">The client's query as received, which may be arbitrary bytes.</param>
    /// <returns>The result. An exception reaches the client as a <see cref="QueryFailedException"/>.</returns>
    ReadOnlyMemory<byte> Answer(ReadOnlyMemory<byte> query);
}

/// <summary>
/// Lets clients outside the cluster query a typed state machine. Queries and results are serialized as JSON
/// (<see cref="JsonSerializerOptions.Web"/>).
/// </summary>
/// <remarks>
/// Clients call <c>GraftClient.AskAsync</c>. To support several kinds of queries, derive them from one base record and
/// register them with <c>[JsonDerivedType]</c>. In a trimmed or Native AOT application, add the query and result types
/// to the <c>JsonSerializerContext</c> that contains the command type.
/// </remarks>
/// <typeparam name="TQuery">The type of the queries.</typeparam>
/// <typeparam name="TAnswer">The type of the queries' results.</typeparam>
public interface IRemoteQueries<TQuery, TAnswer> : IRemoteQueries
{
    /// <summary>Runs a query against the current state. Must not modify the state.</summary>
    /// <param name="query">The query.</param>
    /// <returns>The result. An exception reaches the client as a <see cref="QueryFailedException"/>.</returns>
    TAnswer Answer(TQuery query);

    /// <inheritdoc/>
    ReadOnlyMemory<byte> IRemoteQueries.Answer(ReadOnlyMemory<byte> query) =>
        JsonSerializer.SerializeToUtf8Bytes(
            Answer(
                JsonSerializer.Deserialize(query.Span, RemoteQueryJson.GetTypeInfo<TQuery>(this))
                    ?? throw new JsonException($"The query must be a {typeof(TQuery).Name}, but was null.")
            ),
            RemoteQueryJson.GetTypeInfo<TAnswer>(this)
        );
}
