using Graft.Consensus;

namespace Graft.Pages;

/// <summary>The description of one version, without its pages and rows. The arrays are never modified.</summary>
/// <param name="Version">The number of commits since the store was created.</param>
/// <param name="Applied">The last log entry that the version includes.</param>
/// <param name="Tag">The caller's opaque bytes.</param>
/// <param name="Files">The files, in order of their IDs.</param>
internal readonly record struct StoreState(long Version, LogIndex Applied, byte[] Tag, FileState[] Files)
{
    internal static StoreState Empty => new(0, LogIndex.Zero, [], []);

    internal static StoreState Read(ref FieldReader reader)
    {
        long version = reader.Int64();
        var applied = new LogIndex(reader.UInt64());
        byte[] tag = reader.Bytes(reader.Int32()).ToArray();
        var files = new FileState[reader.Int32()];
        foreach (ref FileState file in files.AsSpan())
        {
            file = new(
                reader.Int32(),
                reader.UInt64(),
                reader.Int32(),
                reader.UInt32(),
                reader.UInt64(),
                reader.Int64()
            );
        }

        return new StoreState(version, applied, tag, files);
    }

    internal void Write(RecordBuilder record)
    {
        record.Int64(Version);
        record.UInt64(Applied.Value);
        record.Int32(Tag.Length);
        record.Bytes(Tag);
        record.Int32(Files.Length);
        foreach (FileState file in Files)
        {
            record.Int32(file.Id);
            record.UInt64(file.Generation);
            record.Int32(file.PageSize);
            record.UInt32(file.PageCount);
            record.UInt64(file.Checksum);
            record.Int64(file.ChangedAt);
        }
    }
}
