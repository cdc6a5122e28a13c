using System.Buffers.Binary;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Reads the entries of a tail or sealed segment in order.</summary>
/// <remarks>
/// Not thread-safe. All returned data is verified, and each entry is also checked against its leader's checksum.
/// </remarks>
internal sealed class LogObject : IDisposable
{
    // Large enough for the table of a thousand groups.
    private const int TableRequest = 64 * 1024;

    private readonly ObjectReader _reader;
    private readonly byte[] _head = new byte[LogFormat.EntryHeadBytes];
    private int _run;
    private ulong _read;
    private uint _digest;

    private LogObject(ObjectReader reader, IReadOnlyList<LogRun> runs) => (_reader, Runs) = (reader, runs);

    /// <summary>The object's runs of entries, in storage order.</summary>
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
            throw _reader.Damaged($"entry {Run.First.Value + _read} of group {Run.Group.Value} is too long.");
        }

        byte[] payload = length == 0 ? [] : new byte[length];
        await _reader.ReadExactlyAsync(payload, cancellation);
        entry = entry with { Payload = payload };
        _digest = LogPart.Digest(_digest, entry);
        _read++;
        return !entry.IsIntact
                ? throw _reader.Damaged(
                    $"entry {entry.Id.Index.Value} of group {Run.Group.Value} isn't what its leader wrote."
                )
            : _read == Run.Count && _digest != Run.Digest
                ? throw _reader.Damaged($"the entries of group {Run.Group.Value} aren't those that its table names.")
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
                throw reader.Damaged($"it can't have entries of {count} groups.");
            }

            byte[] table = new byte[count * LogFormat.RunBytes];
            await reader.ReadExactlyAsync(table, cancellation);
            LogRun[] runs =
            [
                .. table
                    .Chunk(LogFormat.RunBytes)
                    .Select(row => LogFormat.ReadRun(row) ?? throw reader.Damaged("its table has impossible numbers.")),
            ];
            if (ObjectName.Parse(name) is LogName sealedAs && !IsNamed(sealedAs, runs))
            {
                throw reader.Damaged("it has other entries than its name says.");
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
            throw _reader.Damaged("something follows its last entry.");
        }
    }
}
