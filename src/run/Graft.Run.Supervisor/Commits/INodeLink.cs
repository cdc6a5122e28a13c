namespace Graft.Run.Supervisor;

/// <summary>The outgoing channel for messages to the node.</summary>
internal interface INodeLink
{
    /// <summary>Whether only last parts may be sent, until the node has acknowledged an earlier part.</summary>
    bool IsWindowFull { get; }

    /// <summary>Allocates the number of the run's next commit.</summary>
    ulong TakeNumber();

    /// <summary>
    /// Reserves space for a message body. Returns false if the buffer is full until the node reads more.
    /// </summary>
    bool TryReserve(int length, out Span<byte> body);

    /// <summary>Sends the message whose body was written to the last reservation.</summary>
    void Send(in MessageHeader header);

    /// <summary>Sends a message in order with the others, even if the buffer is full.</summary>
    void Post(in MessageHeader header, ReadOnlySpan<byte> body);

    /// <summary>Sends a line for the node's log.</summary>
    void Log(LogLevel level, string line);
}
