using System.Buffers;
using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>The arguments of a call that writes or copies data to a file.</summary>
/// <param name="Range">The bytes that the call writes at most. Empty if the call will write nothing.</param>
/// <param name="UsesPosition">Whether the call starts at the descriptor's position.</param>
/// <param name="Appends">Whether the call writes at the end of the file, wherever that is by then.</param>
/// <param name="Source">The caller's descriptor of the regular file that the call copies, or -1.</param>
/// <param name="SourceOffset">The data's offset in that file, or else its address. -1 if there is neither.</param>
internal readonly record struct FileWrite(
    ByteRange Range,
    bool UsesPosition,
    bool Appends,
    int Source,
    long SourceOffset
)
{
    // The most that one call transfers (NOTES in write(2)).
    private const long LengthMax = 0x7FFFF000;

    /// <summary>Decodes a call. Returns null if the caller can't be inspected.</summary>
    internal static FileWrite? Read(CallListener listener, in Notification call, int descriptor, in FileStatus file)
    {
        const ulong AppendFlag = 0x10;
        const ulong NoAppendFlag = 0x20;
        if (!ProcessFolder.TryReadPosition(call.Process, descriptor, out long position, out int flags))
        {
            return null;
        }

        var kind = (SystemCall)call.Number;
        long offset = kind switch
        {
            SystemCall.Write or SystemCall.WriteVector or SystemCall.SendFile => -1,
            SystemCall.Splice or SystemCall.CopyFileRange => ReadOffset(call.Process, call.Argument3),
            _ => unchecked((long)call.Argument3),
        };
        (long length, int source, long sourceOffset) = kind switch
        {
            SystemCall.Write or SystemCall.WriteAt => (Limit(call.Argument2), -1, unchecked((long)call.Argument1)),
            SystemCall.SendFile => ReadSource(call.Process, call.Argument1, call.Argument2, call.Argument3, file),
            SystemCall.Splice or SystemCall.CopyFileRange => ReadSource(
                call.Process,
                call.Argument0,
                call.Argument1,
                call.Argument4,
                file
            ),
            _ => (listener.MeasureVectors(call.Process, call.Argument1, unchecked((int)call.Argument2)), -1, -1L),
        };

        // O_APPEND overrides the offset of pwrite too (BUGS in pwrite(2)).
        ulong options = kind == SystemCall.WriteVectorAt2 ? call.Argument5 : 0;
        bool appends = (options & AppendFlag) != 0 || ((flags & Linux.Append) != 0 && (options & NoAppendFlag) == 0);
        long start =
            appends ? file.Length
            : offset == -1 ? position
            : offset;
        bool isWritable = (flags & (Linux.WriteOnly | Linux.ReadWrite)) != 0;
        return new FileWrite(ByteRange.Of(start, isWritable ? length : 0), offset == -1, appends, source, sourceOffset);
    }

    /// <summary>Writes a part of the data in advance, without changing the caller's descriptors.</summary>
    /// <param name="thread">The suspended caller.</param>
    /// <param name="descriptor">The caller's descriptor of the destination.</param>
    /// <param name="part">A part of <see cref="Range"/>.</param>
    /// <param name="file">The record of the destination.</param>
    internal unsafe bool TryWritePart(int thread, int descriptor, ByteRange part, WrittenFile file)
    {
        int target = ProcessFolder.Reopen(thread, descriptor, Linux.WriteOnly);
        int source = Source < 0 ? -1 : ProcessFolder.Reopen(thread, Source, 0);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(256 << 10);
        bool isWritten = target >= 0;
        fixed (byte* start = buffer)
        {
            for (long done = 0; isWritten && done < part.Length; done += buffer.Length)
            {
                int count = (int)Math.Min(buffer.Length, part.Length - done);
                long from = unchecked(SourceOffset + (part.From - Range.From) + done);
                bool isRead =
                    Source < 0
                        ? CallListener.TryReadMemory(thread, unchecked((ulong)from), buffer.AsSpan(0, count))
                        : Linux.Call(SystemCall.ReadAt, source, (nint)start, count, (nint)from) == count;
                isWritten =
                    isRead
                    && Linux.Call(SystemCall.WriteAt, target, (nint)start, count, (nint)(part.From + done)) == count;
                if (isWritten)
                {
                    file.ExpectEvent();
                }
            }
        }

        ArrayPool<byte>.Shared.Return(buffer);
        Linux.Call(SystemCall.Close, source);
        if (target >= 0)
        {
            Linux.Call(SystemCall.Close, target);
            file.Writers.OnOpen();
        }

        return isWritten;
    }

    private static long Limit(ulong length) => (long)Math.Min(length, LengthMax);

    // A null pointer selects the descriptor's position, for which this method returns -1.
    private static long ReadOffset(int thread, ulong address)
    {
        Span<long> offset = [0];
        return address != 0 && CallListener.TryReadMemory(thread, address, MemoryMarshal.AsBytes(offset))
            ? offset[0]
            : -1;
    }

    // Callers often ask for far more bytes than the source has.
    private static (long Length, int Source, long Offset) ReadSource(
        int thread,
        ulong descriptor,
        ulong offsetAddress,
        ulong length,
        in FileStatus target
    )
    {
        int source = unchecked((int)descriptor);
        if (
            !ProcessFolder.TryExamine(thread, source, out FileStatus file)
            || file.Kind != FileKind.Regular
            || file.Identity == target.Identity
            || !ProcessFolder.TryReadPosition(thread, source, out long position, out int flags)
            || (flags & (Linux.WriteOnly | Linux.PathOnly)) != 0
        )
        {
            return (Limit(length), -1, -1);
        }

        long offset = offsetAddress == 0 ? position : ReadOffset(thread, offsetAddress);
        return (offset < 0 ? 0 : Math.Clamp(file.Length - offset, 0, Limit(length)), source, offset);
    }
}
