using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>
/// The state digest that nodes reported in the log for an entry (docs/internals/entry-format.md, form 8). All healthy
/// nodes report the same digest.
/// </summary>
/// <param name="Entry">The entry.</param>
/// <param name="Digest">The digest that a majority of the reporting nodes agree on.</param>
/// <param name="Nodes">The number of nodes that reported this digest.</param>
internal sealed record StateReport(LogIndex Entry, UInt128 Digest, int Nodes)
{
    private const byte Form = 8;
    private const int EnvelopeBytes = 50;
    private const int ReportBytes = 32;

    /// <summary>Finds the latest digest that a majority of the reporting nodes agree on.</summary>
    /// <param name="scan">The log.</param>
    /// <param name="after">Reports about this entry and earlier ones are ignored.</param>
    /// <param name="cancellation">Cancels the search.</param>
    /// <returns>Null if there is none.</returns>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<StateReport?> FindLastAsync(LogScan scan, LogIndex after, CancellationToken cancellation)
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

                // Count each node once. A node that reapplies the entry after a restart sends a second report.
                reports.TryAdd(node, digest);
            }
        }

        return (
            from about in found.Reverse()
            from same in about.Value.Values.GroupBy(static digest => digest)
            where same.Count() * 2 > about.Value.Count
            select new StateReport(about.Key, same.Key, same.Count())
        ).FirstOrDefault();
    }

    /// <summary>Parses one node's report. Returns null if the entry isn't a report.</summary>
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
            BinaryPrimitives.ReadUInt128LittleEndian(report[16..])
        );
    }
}
