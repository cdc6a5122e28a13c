namespace Graft.Run.Files;

/// <summary>Encodes the latest run and the list of databases.</summary>
/// <remarks>Query responses and the files of release 0.2.0 share this format, so it must not change.</remarks>
internal static class CatalogCodec
{
    /// <summary>"GPG1", which precedes the catalog in a snapshot under rules 1.</summary>
    internal const uint SnapshotMagic = 0x31504747;

    internal static byte[] Encode(LastRun run, IReadOnlyCollection<PageDatabase> databases)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        Write(writer, run, databases);
        return bytes.ToArray();
    }

    internal static void Write(BinaryWriter writer, LastRun run, IReadOnlyCollection<PageDatabase> databases)
    {
        writer.Write(run.Number);
        writer.Write(run.IsUnderWay);
        writer.Write(databases.Count);
        foreach (PageDatabase database in databases)
        {
            writer.Write(database.Name);
            writer.Write(database.Id);
            writer.Write(database.PageSize);
            writer.Write(database.Size);
            writer.Write(database.Last.Run);
            writer.Write(database.Last.Number);
        }
    }

    internal static (LastRun Run, List<PageDatabase> Databases) Read(BinaryReader reader)
    {
        var run = new LastRun(reader.ReadUInt64(), reader.ReadBoolean());
        var databases = new List<PageDatabase>();
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            databases.Add(
                new PageDatabase(reader.ReadString(), reader.ReadInt32(), reader.ReadInt32())
                {
                    Size = reader.ReadUInt32(),
                    Last = (reader.ReadUInt64(), reader.ReadUInt64()),
                }
            );
        }

        return (run, databases);
    }
}
