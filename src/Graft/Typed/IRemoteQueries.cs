using System.Text.Json;

namespace Graft;

/// <summary>
/// What programs outside of the cluster may ask a typed state machine. Implement
/// <see cref="IRemoteQueries{TQuery, TAnswer}"/>, which takes objects, or this interface to use another format.
/// </summary>
public interface IRemoteQueries
{
    /// <summary>Runs a query against the current state. Must not modify the state.</summary>
    /// <param name="query">The client's query as received, which may be arbitrary bytes.</param>
    /// <returns>The result. An exception reaches the client as a <see cref="QueryFailedException"/>.</returns>
    ReadOnlyMemory<byte> Answer(ReadOnlyMemory<byte> query);
}

/// <summary>
/// What programs outside of the cluster may ask a typed state machine. Questions and answers travel as JSON
/// (<see cref="JsonSerializerOptions.Web"/>).
/// </summary>
/// <remarks>
/// The programs call <c>GraftClient.AskAsync</c>. For questions of several kinds derive records from one, and name them
/// with <c>[JsonDerivedType]</c>. In a trimmed or Native AOT program, add both types to the
/// <c>JsonSerializerContext</c> that contains the command type.
/// </remarks>
/// <typeparam name="TQuery">What is asked.</typeparam>
/// <typeparam name="TAnswer">What is answered.</typeparam>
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
                    ?? throw new JsonException($"The question is null, and not a {typeof(TQuery).Name}.")
            ),
            RemoteQueryJson.GetTypeInfo<TAnswer>(this)
        );
}
