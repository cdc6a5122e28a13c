namespace Graft.Server;

/// <summary>Parses client messages in one of Hrana's two encodings.</summary>
internal interface IHranaReader
{
    /// <summary>Parses the body of a pipeline request.</summary>
    /// <param name="body">The body. Must not be modified afterwards, because texts and values are slices of it.</param>
    /// <param name="room">The lease to charge for parsed values, which use more memory than their encoded form.</param>
    /// <exception cref="HranaException">The body is malformed.</exception>
    HranaPipeline ReadPipeline(ReadOnlyMemory<byte> body, RequestMemoryLease room);

    /// <summary>Parses the body of a cursor request, which contains the steps of one batch.</summary>
    /// <inheritdoc cref="ReadPipeline"/>
    HranaPipeline ReadCursor(ReadOnlyMemory<byte> body, RequestMemoryLease room);

    /// <summary>Parses a WebSocket message.</summary>
    /// <inheritdoc cref="ReadPipeline"/>
    HranaMessage ReadMessage(ReadOnlyMemory<byte> body, RequestMemoryLease room);
}
