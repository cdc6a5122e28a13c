using System.Buffers.Binary;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Reads the entries of a tail or sealed segment in order.</summary>
/// <remarks>
/// Not thread-safe. All returned data is verified, and each entry is also checked against the checksum that the leader
/// computed.
/// </remarks>
internal sealed class LogObject : IDisposable
{
    // The number of bytes to fetch when only the table of runs is needed. Large enough for a thousand groups.
    private const int TableRequest = 64 * 1024;

    private readonly ObjectReader _reader;
    private readonly byte[] _head = new byte[LogFormat.EntryHeadBytes];
    private int _run;
    private ulong _read;
    private uint _digest;

    private LogObject(ObjectReader reader, IReadOnlyList<LogRun> runs) => (_reader, Runs) = (reader, runs);

    /// <summary>The object's runs (contiguous ranges of one group's entries), in storage order.</summary>
    internal IReadOnlyList<LogRun> Runs { get; }

    /// <summary>The run that contains the most recently read entry.</summary>
    internal LogRun Run => Runs[_run];

    /// <summary>Reads only an object's table of runs.</summary>
    internal static async Task<IReadOnlyList<LogRun>> ReadRunsAsync(
        IArchiveStore store,
        string name,
        ArchiveKeys keys,
        CancellationToken cancellation
    )
    {
        using LogObject opened = await OpenAsync(store, name, keys, TableRequest, cancellation);
        return opened.Runs;
    }

    /// <summary>Opens an object for reading in full.</summary>
    internal static Task<LogObject> OpenAsync(
        IArchiveStore store,
        string name,
        ArchiveKeys keys,
        CancellationToken cancellation
    ) => OpenAsync(store, name, keys, ObjectReader.Whole, cancellation);

    /// <summary>Reads the next entry.</summary>
    /// <returns>Null after the last entry.</returns>
    /// <exception cref="ArchiveException">The object is corrupt or truncated.</exception>
    internal async ValueTask<StoredEntry?> ReadAsync(CancellationToken cancellation)
    {
        if (_read == Run.Count)
        {
            if (_run + 1 == Runs.Count)
            {
                await EndAsync(cancellation);
                return null;
            }

            (_run, _read, _digest) = (_run + 1, 0, 0);
        }

        await _reader.ReadExactlyAsync(_head, cancellation);
        if (LogFormat.ReadEntryHead(new(Run.First.Value + _read), _head) is not var (entry, length))
        {
            throw _reader.Damaged(
                $"entry {Run.First.Value + _read} of group {Run.Group.Value} exceeds the maximum length."
            );
        }

        byte[] payload = length == 0 ? [] : new byte[length];
        await _reader.ReadExactlyAsync(payload, cancellation);
        entry = entry with { Payload = payload };
        _digest = LogPart.Digest(_digest, entry);
        _read++;
        return !entry.IsIntact
                ? throw _reader.Damaged(
                    $"checksum mismatch in entry {entry.Id.Index.Value} of group {Run.Group.Value}."
                )
            : _read == Run.Count && _digest != Run.Digest
                ? throw _reader.Damaged(
                    $"the entries of group {Run.Group.Value} don't match the digest in the object's table."
                )
            : entry;
    }

    public void Dispose() => _reader.Dispose();

    private static async Task<LogObject> OpenAsync(
        IArchiveStore store,
        string name,
        ArchiveKeys keys,
        int request,
        CancellationToken cancellation
    )
    {
        ObjectReader reader = await ObjectReader.OpenAsync(store, name, keys, request, cancellation);
        try
        {
            byte[] head = new byte[LogFormat.TableHeadBytes];
            await reader.ReadExactlyAsync(head, cancellation);
            uint count = BinaryPrimitives.ReadUInt32LittleEndian(head);
            if (count is 0 or > LogFormat.RunsMax)
            {
                throw reader.Damaged($"the object's table has an invalid row count ({count}).");
            }

            byte[] table = new byte[count * LogFormat.RunBytes];
            await reader.ReadExactlyAsync(table, cancellation);
            LogRun[] runs =
            [
                .. table
                    .Chunk(LogFormat.RunBytes)
                    .Select(row =>
                        LogFormat.ReadRun(row) ?? throw reader.Damaged("the object's table has an invalid row.")
                    ),
            ];
            if (ObjectName.Parse(name) is LogName sealedAs && !IsNamed(sealedAs, runs))
            {
                throw reader.Damaged("the entries don't match the object's name.");
            }

            return new LogObject(reader, runs);
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    private static bool IsNamed(LogName name, LogRun[] runs) =>
        runs is [{ } run]
        && (run.Group, run.Epoch, run.First, run.Last, run.Time)
            == (name.Group, name.Epoch, name.First, name.Last, name.Time);

    private async ValueTask EndAsync(CancellationToken cancellation)
    {
        if (await _reader.ReadAsync(_head, cancellation) > 0)
        {
            throw _reader.Damaged("unexpected data after the last entry.");
        }
    }
}
