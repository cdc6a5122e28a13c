using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Simulation.Nodes;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>One node's SQLite state machine, with in-memory files.</summary>
internal sealed class InputMachine : IDisposable
{
    private const int LifetimeSeconds = 1000;

    private readonly SqliteOptions _options;
    private readonly StoppedClock _clock;
    private SqliteStateMachine _machine;

    internal InputMachine(StoppedClock clock, long? journalBytesMax = null, IWriterObserver? observer = null)
    {
        _clock = clock;
        _options = new SqliteOptions
        {
            Directory = "/",
            Disk = new MemoryDisk(),
            Time = clock,
            Inline = true,
            Observer = observer,
            DigestBytesPerSecond = long.MaxValue,
        };
        _options = _options with { WalBytesMax = journalBytesMax ?? _options.WalBytesMax };
        _machine = Open();
    }

    private IExecutingStateMachine Executing => _machine;

    public void Dispose() => Finished.Call(_machine.DisposeAsync());

    internal bool StandsAlone(ReadOnlyMemory<byte> command) => _machine.StandsAlone(command);

    internal ICommandExecutor OpenExecutor(int partBytesMax) =>
        Finished.Call(Executing.OpenExecutorAsync(_machine.LastExecution, partBytesMax));

    /// <summary>Applies the executions that the committed state lacks, and commits only where a node must.</summary>
    internal void ApplyEffects(IReadOnlyList<LoggedEffects> batch)
    {
        ExecutionId committed = _machine.LastExecution;
        ulong? uncommitted = null;
        bool mustCommit = false;
        foreach ((AppliedEffects final, IReadOnlyList<byte[]> parts) in batch)
        {
            if (!final.Id.IsAfter(committed))
            {
                continue;
            }

            if (uncommitted is { } number && (mustCommit || parts.Count > 0))
            {
                Commit(number);
            }

            for (int i = 0; i < parts.Count; i++)
            {
                Finished.Call(Executing.StagePartAsync(i, parts[i]));
            }

            mustCommit = Finished.Call(Executing.ApplyEffectsAsync(final));
            uncommitted = final.At.Index.Value;
        }
    }

    internal void Commit(ulong number, bool replacesRows = false) =>
        Finished.Call(
            _machine.CommitAsync(
                new StateCommit(new EntryId(new Term(1), new LogIndex(number)), [], ReplacesRows: replacesRows)
            )
        );

    /// <summary>Simulates a crash without a commit, then reopens the state machine.</summary>
    internal void Restart()
    {
        Dispose();
        _machine = Open();
    }

    internal byte[] Image()
    {
        using IStateImage image = Finished.Call(_machine.CaptureAsync());
        using var bytes = new MemoryStream();
        Finished.Call(image.WriteAsync(bytes, CancellationToken.None));
        return bytes.ToArray();
    }

    /// <summary>Returns the committed state as a SQLite file.</summary>
    internal byte[] File() => Image()[EffectsImageHeader.Bytes..];

    internal void Install(byte[] image, ulong number)
    {
        Finished.Call(_machine.RestoreAsync(new MemoryStream(image)));
        Commit(number, replacesRows: true);
    }

    /// <summary>Validates and converts an uploaded database, as the node that receives it from a client does.</summary>
    /// <param name="file">The database file.</param>
    /// <param name="refusal">The reason why the file is rejected; null if it is accepted.</param>
    /// <returns>The bytes to append to the log.</returns>
    internal byte[] Convert(ReadOnlyMemory<byte> file, out string? refusal)
    {
        using var source = new MemoryStream(file.ToArray());
        (Stream? found, refusal) = Finished.Call(_machine.ConvertAsync(source, CancellationToken.None));
        using Stream? converted = found;
        if (converted is null)
        {
            return file.ToArray();
        }

        using var bytes = new MemoryStream();
        converted.CopyTo(bytes);
        return bytes.ToArray();
    }

    /// <summary>Returns the commands that replace the current database with the given file.</summary>
    internal static IEnumerable<byte[]> CommandsOf(byte[] file)
    {
        byte[] hash = SHA256.HashData(file);
        yield return Upload.EncodeBegin(new Upload(hash, file.Length, LifetimeSeconds));
        for (int at = 0; at < file.Length; at += Upload.PieceBytes)
        {
            yield return Upload.EncodePiece(hash, at, file.AsSpan(at, Math.Min(Upload.PieceBytes, file.Length - at)));
        }

        yield return Upload.EncodeEnd(hash);
    }

    internal SqlAnswer Ask(SqlRequest request)
    {
        byte[] query = SqlWire.Encode(new SqlQuery(request.Statements) { BindStrictly = request.BindStrictly });
        return SqlWire.DecodeAnswer(Finished.Call(_machine.QueryAsync(query, CancellationToken.None)));
    }

    internal IReadOnlyList<SqlResult> Ask(string sql) => Ask(new SqlRequest([new SqlStatement(sql)])).Results;

    /// <summary>Returns the digest of the schema and the rows.</summary>
    internal UInt128 Digest() => PlainDatabase.DigestOf(File());

    /// <summary>Returns the time at which an entry was proposed.</summary>
    internal static DateTimeOffset TimeOf(ulong number) =>
        new DateTimeOffset(2026, 1, 2, 3, 4, 5, 678, TimeSpan.Zero).AddSeconds(number);

    internal static ulong SeedOf(ulong number) => unchecked(number * 0x9E3779B97F4A7C15);

    private SqliteStateMachine Open()
    {
        var machine = new SqliteStateMachine(_options);
        _clock.Now = TimeOf(0);
        Finished.Call(machine.OpenAsync(new MachineContext(new ClusterId(7), new NodeId(1), new GroupId(1))));
        return machine;
    }
}
