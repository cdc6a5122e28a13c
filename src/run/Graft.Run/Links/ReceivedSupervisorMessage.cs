using System.Buffers;
using System.Text;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>
/// A message received from the supervisor. The body is a rented buffer, valid until the message is disposed.
/// </summary>
internal sealed class ReceivedSupervisorMessage(MessageHeader header) : IDisposable
{
    private byte[]? _rented = ArrayPool<byte>.Shared.Rent(header.Length);

    internal MessageHeader Header { get; } = header;

    internal SupervisorMessage Kind => (SupervisorMessage)Header.Kind;

    /// <summary>
    /// Whether the header's only flag is set. In a Pages message, the flag marks the commit's last part.
    /// </summary>
    internal bool IsYes => (Header.Flags & MessageHeader.Yes) != 0;

    internal ReadOnlyMemory<byte> Body => Buffer;

    internal string Text => Encoding.UTF8.GetString(Buffer.Span);

    /// <summary>The writable body, for the receiver to fill.</summary>
    internal Memory<byte> Buffer =>
        (_rented ?? throw new ObjectDisposedException(nameof(ReceivedSupervisorMessage))).AsMemory(0, Header.Length);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _rented, null) is { } rented)
        {
            ArrayPool<byte>.Shared.Return(rented);
        }
    }
}
