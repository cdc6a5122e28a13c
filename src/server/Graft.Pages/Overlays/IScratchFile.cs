namespace Graft.Pages;

/// <summary>A temporary file that is never durable, and is deleted when it is disposed.</summary>
internal interface IScratchFile : IDisposable
{
    /// <summary>Writes all of the bytes or throws.</summary>
    /// <exception cref="ScratchFullException">There is no space. Any other exception is a fault.</exception>
    void Write(ReadOnlySpan<byte> bytes, long offset);

    /// <summary>Fills the buffer with bytes that were written before, or throws.</summary>
    void Read(Span<byte> bytes, long offset);
}
