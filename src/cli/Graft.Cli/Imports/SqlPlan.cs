using System.Text;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Decides how to import a SQL file: atomically, or in batches that end only between the file's transactions and within
/// those that may be split. The whole file is read before anything is sent.
/// </summary>
internal sealed class SqlPlan
{
    internal const string SplitFlag = "--split-transactions";

    // The largest transaction that a request carries. A session keeps 256 KiB of results, or those of about 20,000
    // inserts. With more, a request that has to be resent would have an unknown outcome.
    private const int JoinedStepsMax = 15_000;
    private const int JoinedBytesMax = 16 << 20;

    // An export of Cloudflare D1 and Python's iterdump begin with these statements. Both may fill a table before they
    // create the referenced table, which works only with foreign keys off.
    private const string D1Head = "PRAGMA defer_foreign_keys=TRUE;";
    private const string PythonHead = "BEGIN TRANSACTION;";

    private readonly long _skip;
    private readonly bool _splitsAny;
    private readonly TransactionNesting _nesting = new();

    // For each transaction that the batches split, the positions of its first step and its last PRAGMA writable_schema.
    private readonly Dictionary<long, long> _split = [];
    private readonly List<ImportStep> _head = [];

    private (long Start, long Bytes, TransactionContent Content) _transaction = (0, 0, new());
    private string _first = "";
    private long _bytes;
    private long _textBytes;
    private long _splittableCount;
    private long _lastSchemaPragma = -1;
    private bool _hasReferences;
    private bool _changesExisting;
    private bool _hasTemporary;
    private bool _needsConnection;
    private bool _runsWithoutKeys;

    // The first reason against batches that no flag overrides, and the first that the flag does.
    private string? _obstacle;
    private string? _splitObstacle;

    private SqlPlan(long skip, bool splitsAny) => (_skip, _splitsAny) = (skip, splitsAny);

    /// <summary>The number of statements, without those that <see cref="ReadSteps"/> omits.</summary>
    internal long Total { get; private set; }

    /// <summary>The <c>CREATE</c> statements.</summary>
    internal List<byte[]> Definitions { get; } = [];

    /// <summary>Messages about statements that have no effect.</summary>
    internal List<string> Notes { get; } = [];

    /// <summary>The whole file as one write, which is tried first. Null if the file is sent in batches.</summary>
    internal SqlUnit? Unit { get; private set; }

    /// <summary>Whether the file may be sent in batches if the cluster can't run it as one write.</summary>
    internal bool AllowsBatches => (_obstacle ?? _splitObstacle) is null;

    /// <param name="source">The file.</param>
    /// <param name="skip">The number of statements that an earlier import has stored.</param>
    /// <param name="splitsAny">Whether the user allows batches to split any transaction.</param>
    /// <param name="uploadBytesMax">The size of the largest script that a node accepts.</param>
    /// <exception cref="FormatException">The file is empty, truncated or damaged.</exception>
    /// <exception cref="FailureException">The file can be neither run as one write nor sent in batches.</exception>
    internal static SqlPlan Read(
        TextSource source,
        long skip = 0,
        bool splitsAny = false,
        long uploadBytesMax = DataApi.TextBytesMax
    )
    {
        var plan = new SqlPlan(skip, splitsAny);
        var counters = new DumpCounters();
        foreach (ImportStep step in SqlFile.ReadAll(source, counters))
        {
            plan.Add(step);
        }

        if (plan._nesting.IsOpen)
        {
            throw new FormatException(
                $"the file begins a transaction on line {Words.Number(plan._nesting.Line)} that never ends, "
                    + "and may be truncated"
            );
        }

        if (counters.Damage is not null || (plan._bytes == 0 && !source.HasSql))
        {
            throw new FormatException(counters.Damage ?? RowFile.EmptyFileMessage);
        }

        if (counters.Note is { } note)
        {
            plan.Notes.Add(note);
        }

        plan.Decide(uploadBytesMax);
        return plan;
    }

    /// <summary>Returns the steps for batches, which have no transaction control or foreign key pragmas.</summary>
    internal IEnumerable<ImportStep> ReadSteps(TextSource source)
    {
        var nesting = new TransactionNesting();
        var virtualTables = new VirtualTableDeferral();
        long position = 0;
        long? start = null;
        foreach (ImportStep step in SqlFile.ReadAll(source, new DumpCounters()))
        {
            var info = StatementInfo.Of(step.Statement.Sql);
            nesting.Follow(info, step.Line);
            start = nesting.IsOpen ? start ?? position : null;
            if (IsStep(info))
            {
                bool defers = start is { } first && position <= _split.GetValueOrDefault(first, -1);
                yield return (defers ? virtualTables.Rewrite(step, info) : step) with
                {
                    ContinuedLine = start < position ? nesting.Line : 0,
                    JoinsPrevious = start < position && !_split.ContainsKey(start.Value),

                    // Inserts need no foreign key actions, and checking a batch with keys off reads whole tables.
                    AreKeysOff = nesting.AreKeysOff && _changesExisting,
                };
                position++;
            }
        }
    }

    /// <summary>Adds to the rejection of the file as one write why it isn't sent in batches instead.</summary>
    internal Failure Explain(Failure failure) =>
        failure with
        {
            Facts = [.. failure.Facts, $"the file can't be imported in batches, because {_obstacle ?? _splitObstacle}"],
            Hints =
            [
                .. failure.Hints,
                _obstacle is null ? ImportRun.SplitHint : "divide the file between its transactions",
            ],
        };

    private static bool IsStep(StatementInfo statement) =>
        !statement.IsControl
        && ConnectionPragmas.FlagOf(statement) is not (PragmaFlags.ForeignKeysOff or PragmaFlags.DeferForeignKeys);

    private void Add(ImportStep step)
    {
        string text = step.Statement.Sql;
        byte[] sql = Encoding.UTF8.GetBytes(text);
        var info = StatementInfo.Of(sql);
        var write = WriteHead.Of(info, text, sql);
        long openLine = _nesting.Line;
        _nesting.Follow(info, step.Line);
        if (openLine == 0 && _nesting.IsOpen)
        {
            _transaction = (Total, 0, new TransactionContent());
        }
        else if (openLine > 0 && !_nesting.IsOpen)
        {
            EndTransaction(openLine, info);
        }
        else if (openLine > 0)
        {
            _transaction.Bytes += step.Size;
            _transaction.Content.Add(write);
        }

        if (
            info.Kind is StatementKind.Rollback or StatementKind.RollbackTo
            || ConnectionPragmas.FlagOf(info) == PragmaFlags.QueryOnly
        )
        {
            _obstacle ??= $"line {Words.Number(step.Line)} has {(info.IsControl ? "a ROLLBACK" : "PRAGMA query_only")}";
        }

        if (ScriptNeeds.DefinitionIn(text) is { } definition)
        {
            Definitions.Add(definition);
            _hasReferences |= text.Contains("REFERENCES", StringComparison.OrdinalIgnoreCase);
        }

        _lastSchemaPragma = VirtualTableDeferral.IsSchemaPragma(info) ? Total : _lastSchemaPragma;
        _first = _bytes == 0 ? text : _first;
        _changesExisting |= write.ChangesExisting;
        _runsWithoutKeys |= _nesting.AreKeysOff && info.Kind != StatementKind.Pragma;
        _needsConnection |= ClientBackend.NeedsConnection(info);
        _hasTemporary |= info.CreatesTemporary;
        _bytes += step.Size;
        _textBytes += sql.Length;
        Total += IsStep(info) ? 1 : 0;

        // A larger file is read again, so the remaining statements don't need to be kept.
        if (_bytes <= SqlUnit.RequestBytesMax)
        {
            _head.Add(step);
        }
    }

    private void EndTransaction(long line, StatementInfo end)
    {
        (long start, long bytes, TransactionContent content) = _transaction;
        long count = Total - start;
        _splittableCount = content.MayBeSplit ? count : 0;
        bool isResumed = start < _skip && _skip < Total;
        if (end.Kind == StatementKind.Rollback && count > 0 && Notes.Count == 0)
        {
            Notes.Add($"warning: the transaction on line {Words.Number(line)} ends with ROLLBACK, and stores nothing");
        }

        if (Total <= _skip || (!isResumed && ImportRun.FitsBatch(count, bytes)))
        {
            return;
        }

        if (_splitsAny || content.MayBeSplit)
        {
            _split[start] = _lastSchemaPragma;
        }
        else if (isResumed || count > JoinedStepsMax || bytes > JoinedBytesMax)
        {
            _splitObstacle ??=
                $"the transaction on line {Words.Number(line)}, with {Words.Count(count, "statement")}, "
                + "does more than add rows and must run as one";
        }
    }

    private void Decide(long uploadBytesMax)
    {
        if (_runsWithoutKeys && _changesExisting && !_splitsAny)
        {
            _splitObstacle ??= "it changes existing data with foreign keys off";
        }

        // A migration may begin like an export, but relies on foreign key actions when it changes or replaces rows.
        bool isOfPython = _first == PythonHead && _hasReferences && _splittableCount == Total;
        bool isExport = Total > 0 && !_changesExisting && (_first == D1Head || isOfPython);
        if (AllowsBatches && !(isExport || _runsWithoutKeys || _hasTemporary || _needsConnection))
        {
            return;
        }

        // Savepoints need an interactive transaction, which has the size limit of a request.
        long bytesMax = _needsConnection ? Math.Min(SqlParts.CommandBytesMax, uploadBytesMax) : uploadBytesMax;
        if (_skip == 0 && _textBytes <= bytesMax)
        {
            // An upload has no connection, so it rejects some uses of temporary tables.
            bool isRequest = _bytes <= SqlUnit.RequestBytesMax && (Total <= JoinedStepsMax || _hasTemporary);
            Unit = new SqlUnit(isRequest ? _head : null)
            {
                SkipsForeignKeys = isExport,
                NeedsConnection = _needsConnection,
                HasTemporary = _hasTemporary,
            };
        }
        else if (!AllowsBatches)
        {
            Failure refusal =
                _skip > 0
                    ? new(FailureCode.Usage, $"can't resume the import after {Words.Count(_skip, "statement")}")
                    : new(FailureCode.Refused, $"the file exceeds the limit of {bytesMax >> 20} MiB for one write");
            throw new FailureException(Explain(refusal) with { Outcome = Outcome.NotApplied });
        }
    }
}
