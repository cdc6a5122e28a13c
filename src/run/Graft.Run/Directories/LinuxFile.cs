using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Storage;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run;

/// <summary>An open regular file in a replicated directory.</summary>
/// <param name="descriptor">The descriptor, which this object owns.</param>
/// <param name="rootDevice">The device of the replicated directory.</param>
/// <param name="describe">Returns the file's path, for messages.</param>
internal sealed class LinuxFile(int descriptor, ulong rootDevice, Func<string> describe) : ILocalFile
{
    private readonly SafeFileHandle _handle = FileCalls.ToHandle(descriptor);

    internal int Descriptor => descriptor;

    public void Dispose() => _handle.Dispose();

    public LocalStatus Stat() =>
        FileCalls.Stat(descriptor, out FileCalls.RawStatus status) == 0
            ? status.ToLocal(rootDevice)
            : throw new IOException($"Could not examine {describe()}: {Linux.Describe(Linux.Error)}.");

    public int Read(long offset, Span<byte> to)
    {
        try
        {
            int total = 0;
            while (total < to.Length && RandomAccess.Read(_handle, to[total..], offset + total) is > 0 and int read)
            {
                total += read;
            }

            return total;
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            throw Describe("read", exception);
        }
    }

    public long FindData(long offset) => FileCalls.FindData(descriptor, offset);

    public long FindHole(long offset) => FileCalls.FindHole(descriptor, offset);

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        try
        {
            RandomAccess.Write(_handle, bytes, offset);
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            throw Describe("write", exception);
        }
    }

    public void SetLength(long length)
    {
        try
        {
            RandomAccess.SetLength(_handle, length);
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            throw Describe("write", exception);
        }
    }

    internal void Flush() => FileSync.Flush(_handle, describe());

    // .NET reports EFBIG as an argument error.
    private static bool IsFailure(Exception exception) =>
        exception is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException;

    private IOException Describe(string action, Exception cause) =>
        new($"Could not {action} {describe()}: {cause.Message.TrimEnd('.')}.", cause);
}
