using Graft.Consensus;

namespace Graft.Network;

/// <summary>The command of <see cref="WriteForm.SkipEntry"/>: <c>index u64</c>.</summary>
/// <param name="Entry">The index of the entry to skip. Must be positive.</param>
internal readonly record struct SkipCommand(LogIndex Entry)
{
    /// <summary>Serializes the command to the format used on the wire and in the log.</summary>
    public byte[] Encode()
    {
        byte[] command = new byte[sizeof(ulong)];
        new WireWriter(command).Write(Entry.Value);
        return command;
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out LogIndex entry)
    {
        var reader = new WireReader(bytes);
        entry = new LogIndex(reader.ReadUInt64());
        return !reader.HasFailed && reader.Remaining == 0 && entry != LogIndex.Zero;
    }
}
