using System.Globalization;
using System.Text.RegularExpressions;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive.Tests;

/// <summary>An archive in which entry N inserts the number N, so that a restored state shows its entries.</summary>
/// <remarks>Entry 1 selects the SQL engine instead. No insert succeeds without it, so it counts as number 1.</remarks>
internal sealed partial class LedgerArchive : IDisposable
{
    private static readonly Lazy<byte[]> Agreement = new(static () =>
        SqlCommandCodec.Encode(new Engine(SqliteLibrary.Load(null), true, RuleSets.Newest).Fingerprint)
    );

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-ledger-").FullName;
    private readonly List<StoredEntry> _log = [];
    private int _restores;

    internal MemoryStore Store { get; } = new() { PageObjects = 3 };

    internal HastyTime Time { get; } = new(TimeSpan.Zero);

    /// <summary>The keys for new objects and for restores.</summary>
    internal ArchiveKeys Keys { get; set; } = ArchiveKeys.None;

    /// <summary>The time that the last restore reported.</summary>
    internal DateTimeOffset RestoredTime { get; private set; }

    internal IReadOnlyList<StoredEntry> Log => _log;

    internal GroupSource Source => new(Store, Keys, Sample.Cluster, Sample.Group);

    public void Dispose()
    {
        Store.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Appends one insert for each timestamp, given in minutes after noon.</summary>
    internal void Insert(params IEnumerable<int> minutes)
    {
        foreach (int minute in minutes)
        {
            if (_log.Count == 0)
            {
                Append(Agreement.Value, minute);
                continue;
            }

            string sql = $"CREATE TABLE IF NOT EXISTS t(x); INSERT INTO t VALUES ('n{_log.Count + 1}')";
            Append(SqlWire.Encode(new SqlRequest([.. sql.Split(';').Select(each => new SqlStatement(each))])), minute);
        }
    }

    internal void Append(byte[] command, int minute, WriteForm form = WriteForm.Command)
    {
        byte[] payload = new byte[EntryEnvelope.SizeOf(form, hasSession: false, command.Length)];
        long ticks = (Sample.Noon.AddMinutes(minute) - DateTimeOffset.UnixEpoch).Ticks;
        (default(EntryEnvelope) with { Form = form, WallTicks = ticks }).Write(command, payload);
        AppendPayload(payload);
    }

    internal void AppendPayload(byte[] payload) =>
        _log.Add(StoredEntry.Born(EntryId.Of(1, (ulong)_log.Count + 1), EntryKind.Command, payload));

    /// <summary>Stores entries as a sealed segment, and returns its name.</summary>
    internal string Seal(int first, int last)
    {
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(Sample.Cluster, Keys, Part(first, last));
        Store.Objects[$"{name}"] = content.ToArray();
        return $"{name}";
    }

    /// <summary>Stores entries as a tail, and returns its name.</summary>
    internal string Tail(int first, int last)
    {
        LogPart part = Part(first, last);
        var name = new TailName(Sample.Cluster, part.Run.Time.AddSeconds(1), new(1), (ulong)last);
        Store.Objects[$"{name}"] = LogObjectWriter.WriteTail(name, Keys, [part]).ToArray();
        return $"{name}";
    }

    /// <summary>Restores a point, and returns the numbers in the table.</summary>
    internal async Task<List<int>> RestoreAsync(RestorePoint point, bool allowsOlder = false)
    {
        string scratch = Path.Join(_directory, $"{++_restores}");
        await using var replay = new GroupReplay(Source, scratch, library: null, Time);
        await (allowsOlder ? replay.GoToOrBeforeAsync(point, Sample.Token) : replay.GoToAsync(point, Sample.Token));
        RestoredTime = replay.Time;
        string path = Path.Join(scratch, "restored.db");
        await using (FileStream copy = File.Create(path))
        {
            await replay.CopyAsync(copy, Sample.Token);
        }

        using DatabaseFile file = DatabaseFile.Open(path);
        await using var dump = new StringWriter();
        file.Dump(dump, []);
        return [1, .. Number().Matches($"{dump}").Select(static n => int.Parse(n.Value, CultureInfo.InvariantCulture))];
    }

    [GeneratedRegex(@"(?<='n)\d+", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Number();

    private LogPart Part(int first, int last) => Sample.Part(_log[(first - 1)..last]);
}
