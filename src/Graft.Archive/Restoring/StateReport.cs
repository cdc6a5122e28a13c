using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>
/// What nodes have said in the log of their states after an entry (docs/internals/entry-format.md, form 8). All that
/// were sound had the same.
/// </summary>
/// <param name="Entry">The entry.</param>
/// <param name="Digest">What most of them had.</param>
/// <param name="Nodes">How many had it.</param>
internal sealed record StateReport(LogIndex Entry, UInt128 Digest, int Nodes)
{
    private const byte Form = 8;
    private const int EnvelopeBytes = 50;
    private const int ReportBytes = 32;

    /// <summary>Finds the newest that a majority of those who reported agrees on.</summary>
    /// <param name="scan">The log.</param>
    /// <param name="after">Reports on this entry, and on those before it, are left out.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <returns>Null if there is none.</returns>
    /// <exception cref="ArchiveException">The storage doesn't answer.</exception>
    internal static async Task<StateReport?> FindLastAsync(
        LogScan scan, LogIndex after, CancellationToken cancellation)
    {
        var found = new SortedDictionary<LogIndex, Dictionary<ulong, UInt128>>();
        while (await scan.ReadAsync(cancellation) is { } entry)
        {
            if (Read(entry) is var (about, node, digest) && about > after)
            {
                if (!found.TryGetValue(about, out Dictionary<ulong, UInt128>? reports))
                {
                    found.Add(about, reports = []);
                }

                // A node that applies the entry again after a restart has nothing new to say.
                reports.TryAdd(node, digest);
            }
        }

        return (
            from about in found.Reverse()
            from same in about.Value.Values.GroupBy(static digest => digest)
            where same.Count() * 2 > about.Value.Count
            select new StateReport(about.Key, same.Key, same.Count())).FirstOrDefault();
    }

    /// <summary>What one node has reported; null if the entry is no report.</summary>
    internal static (LogIndex About, ulong Node, UInt128 Digest)? Read(in StoredEntry entry)
    {
        ReadOnlySpan<byte> payload = entry.Payload.Span;
        if (entry.Kind != EntryKind.Command || payload.Length != EnvelopeBytes + ReportBytes || payload[0] != Form)
        {
            return null;
        }

        ReadOnlySpan<byte> report = payload[EnvelopeBytes..];
        return (
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(report)),
            BinaryPrimitives.ReadUInt64LittleEndian(report[8..]),
            BinaryPrimitives.ReadUInt128LittleEndian(report[16..]));
    }
}
