using System.Globalization;

namespace Graft.DatabasePages;

/// <summary>
/// Tracks the databases and the run (one execution of the application) that may write to them. Validates each command,
/// with the same result on every node.
/// </summary>
/// <remarks>
/// Pages in the log are written to every node's copy, so this is the last chance to stop a fault on the application's
/// machine from spreading. Commands that SQLite could not have committed are rejected.
/// </remarks>
internal sealed class PageCatalog
{
    // More than any command can contain before compression.
    private const long BytesMax = 8 << 20;

    private readonly SortedDictionary<string, PageDatabase> _databases = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, OpenCommit> _open = new(StringComparer.Ordinal);
    private byte[] _unpacked = [];

    /// <summary>The latest run. Only this run may write, and only until it ends.</summary>
    internal LastRun Run { get; private set; }

    /// <summary>Whether all application processes of the latest run have exited. True before the first run.</summary>
    internal bool HasRunEnded => !Run.IsUnderWay;

    internal IReadOnlyDictionary<string, PageDatabase> Databases => _databases;

    /// <summary>Whether any transaction is incomplete.</summary>
    internal bool HasOpenCommits => _open.Count > 0;

    /// <summary>Resets the catalog to a saved state.</summary>
    internal void Begin(LastRun run, IEnumerable<PageDatabase> databases)
    {
        Run = run;
        _open.Clear();
        _databases.Clear();
        foreach (PageDatabase database in databases)
        {
            _databases.Add(database.Name, database);
        }
    }

    /// <summary>Applies the next command of the log.</summary>
    /// <param name="command">The command, or null if the entry could not be parsed.</param>
    /// <param name="index">The command's log index.</param>
    internal PageAnswer Apply(in PageCommand? command, ulong index)
    {
        if (command is not { } parsed)
        {
            return new PageAnswer(PageVerdict.Refused, "It's no command of the log of pages.");
        }

        if (parsed.Kind == PageCommandKind.BeginRun)
        {
            Run = new LastRun(index, IsUnderWay: true);
            _open.Clear();
            return default;
        }

        // EndRun is idempotent, because its sender retries after an unknown outcome.
        bool isEnd = parsed.Kind == PageCommandKind.EndRun;
        if (parsed.Run < Run.Number || (parsed.Run == Run.Number && HasRunEnded && !isEnd))
        {
            return new PageAnswer(PageVerdict.RunIsOver);
        }

        if (parsed.Run > Run.Number)
        {
            return new PageAnswer(
                PageVerdict.Refused,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Run {parsed.Run} never began. Run {Run.Number} is the last one."
                )
            );
        }

        if (isEnd)
        {
            Run = Run with { IsUnderWay = false };
            _open.Clear();
            return default;
        }

        if (parsed.Kind == PageCommandKind.Drop)
        {
            _open.Remove(parsed.Database);
            return default;
        }

        if (Validate(parsed, out OpenCommit pending) is { } problem)
        {
            // Discard the earlier parts, so that the remaining ones cannot be mistaken for the complete transaction.
            bool isDropped = _open.GetValueOrDefault(parsed.Database)?.Number == parsed.Number;
            if (isDropped)
            {
                _open.Remove(parsed.Database);
            }

            return new PageAnswer(
                PageVerdict.Refused,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Transaction {parsed.Number} of '{parsed.Database}' {problem}."
                )
            )
            {
                IsDropped = isDropped,
            };
        }

        if (parsed.Kind == PageCommandKind.Part)
        {
            _open[parsed.Database] = pending;
            return default;
        }

        Commit(parsed);
        return default;
    }

    /// <summary>Applies the final command of a validated transaction.</summary>
    internal PageDatabase Commit(in PageCommand command)
    {
        _open.Remove(command.Database);
        PageDatabase database = _databases.GetValueOrDefault(command.Database)
            ?? new PageDatabase(command.Database, _databases.Count + 1, command.PageSize);
        return _databases[command.Database] = database with
        {
            Size = command.Size,
            Last = (command.Run, command.Number),
        };
    }

    private string? Validate(in PageCommand command, out OpenCommit pending)
    {
        OpenCommit? open = command.Part == 0 ? null : _open.GetValueOrDefault(command.Database);
        pending = new OpenCommit(command.Number, command.Part + 1, command.PageSize, command.Size, open?.SizeInHeader);
        PageDatabase? database = _databases.GetValueOrDefault(command.Database);
        if (command.Part != 0 && open != pending with { Parts = command.Part })
        {
            return $"lacks what comes before its part {command.Part + 1}";
        }

        if (database is not null && command.Run == database.Last.Run && command.Number <= database.Last.Number)
        {
            return $"comes behind transaction {database.Last.Number}";
        }

        if (!FirstPage.IsPageSize(command.PageSize) || (database is not null && database.PageSize != command.PageSize))
        {
            return $"has pages of {command.PageSize} bytes, and the database has {database?.PageSize ?? 0}";
        }

        if (command.Size == 0)
        {
            return "would leave the database without a page";
        }

        return ValidatePages(command, ref pending) ?? ValidateSize(command, database, pending);
    }

    private string? ValidatePages(in PageCommand command, ref OpenCommit pending)
    {
        int first = -1;
        for (int position = 0; position < command.Pages.Count; position++)
        {
            uint number = command.Pages[position];
            if (number == 0 || number > command.Size)
            {
                return $"has page {number}, and the database {command.Size} pages afterwards";
            }

            first = number == 1 ? position : first;
        }

        // Decompress all pages although we inspect only page 1, so that a command with undecodable pages is rejected
        // here.
        long bytes = (long)command.Pages.Count * command.PageSize;
        _unpacked = _unpacked.Length < bytes && bytes <= BytesMax ? new byte[bytes] : _unpacked;
        if (bytes > BytesMax || !command.Pages.TryUnpack(_unpacked.AsSpan(0, (int)bytes)))
        {
            return "has pages that can't be unpacked";
        }

        if (first >= 0)
        {
            if (FirstPage.ReadSize(_unpacked.AsSpan(first * command.PageSize, command.PageSize)) is not { } size)
            {
                return "has a first page that isn't SQLite's";
            }

            pending = pending with { SizeInHeader = size };
        }

        return null;
    }

    // SQLite rewrites the first page whenever the database size changes.
    private static string? ValidateSize(in PageCommand command, PageDatabase? database, OpenCommit pending)
    {
        if (command.Kind != PageCommandKind.Commit)
        {
            return null;
        }

        return pending.SizeInHeader is { } headerSize && headerSize != command.Size
                ? $"leaves {command.Size} pages, and its first page says {headerSize}"
            : pending.SizeInHeader is null && database?.Size != command.Size
                ? $"changes the size from {database?.Size ?? 0} to {command.Size} pages without the first page"
            : null;
    }
}
