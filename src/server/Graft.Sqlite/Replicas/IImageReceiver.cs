namespace Graft.Sqlite;

/// <summary>Receives a snapshot image for a replica. Dispose the receiver after success and after failure.</summary>
internal interface IImageReceiver : IDisposable
{
    /// <summary>Writes the next bytes of the image.</summary>
    void Write(ReadOnlySpan<byte> bytes);

    /// <summary>Verifies the whole image, which then replaces the replica's state at the next commit.</summary>
    void Complete();
}
