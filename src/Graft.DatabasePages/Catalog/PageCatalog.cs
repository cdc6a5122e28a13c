using System.Globalization;

namespace Graft.DatabasePages;

/// <summary>
/// Tracks the databases and the run that may write to them. Validates each command, with the same result on every node.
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

    /// <summary>Whether all processes of the run's application have exited. True before the first run.</summary>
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
        if (command is not { } known)
        {
            return new PageAnswer(PageVerdict.Refused, "It's no command of the log of pages.");
        }

        if (known.Kind == PageCommandKind.BeginRun)
        {
            Run = new LastRun(index, IsUnderWay: true);
            _open.Clear();
            return default;
        }

        // EndRun is idempotent, because its sender retries after an unknown outcome.
        bool isEnd = known.Kind == PageCommandKind.EndRun;
        if (known.Run < Run.Number || (known.Run == Run.Number && HasRunEnded && !isEnd))
        {
            return new PageAnswer(PageVerdict.RunIsOver);
        }

        if (known.Run > Run.Number)
        {
            return new PageAnswer(
                PageVerdict.Refused,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Run {known.Run} never began. Run {Run.Number} is the last one."
                )
            );
        }

        if (isEnd)
        {
            Run = Run with { IsUnderWay = false };
            _open.Clear();
            return default;
        }

        if (known.Kind == PageCommandKind.Drop)
        {
            _open.Remove(known.Database);
            return default;
        }

        if (Validate(known, out OpenCommit so) is { } wrong)
        {
            // Discard the earlier parts, so that the remaining ones cannot be mistaken for the complete transaction.
            bool isDropped = _open.GetValueOrDefault(known.Database)?.Number == known.Number;
            if (isDropped)
            {
                _open.Remove(known.Database);
            }

            return new PageAnswer(
                PageVerdict.Refused,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Transaction {known.Number} of '{known.Database}' {wrong}."
                )
            )
            {
                IsDropped = isDropped,
            };
        }

        if (known.Kind == PageCommandKind.Part)
        {
            _open[known.Database] = so;
            return default;
        }

        Commit(known);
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

    private string? Validate(in PageCommand command, out OpenCommit so)
    {
        OpenCommit? open = command.Part == 0 ? null : _open.GetValueOrDefault(command.Database);
        so = new OpenCommit(command.Number, command.Part + 1, command.PageSize, command.Size, open?.SizeInHeader);
        PageDatabase? database = _databases.GetValueOrDefault(command.Database);
        if (command.Part != 0 && open != so with { Parts = command.Part })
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

        return ValidatePages(command, ref so) ?? ValidateSize(command, database, so);
    }

    private string? ValidatePages(in PageCommand command, ref OpenCommit so)
    {
        int first = -1;
        for (int place = 0; place < command.Pages.Count; place++)
        {
            uint number = command.Pages[place];
            if (number == 0 || number > command.Size)
            {
                return $"has page {number}, and the database {command.Size} pages afterwards";
            }

            first = number == 1 ? place : first;
        }

        // Decompress all pages although we inspect only the first, so that undecodable pages get no further.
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

            so = so with { SizeInHeader = size };
        }

        return null;
    }

    // SQLite rewrites the first page whenever the database size changes.
    private static string? ValidateSize(in PageCommand command, PageDatabase? database, OpenCommit so)
    {
        if (command.Kind != PageCommandKind.Commit)
        {
            return null;
        }

        return so.SizeInHeader is { } said && said != command.Size
                ? $"leaves {command.Size} pages, and its first page says {said}"
            : so.SizeInHeader is null && database?.Size != command.Size
                ? $"changes the size from {database?.Size ?? 0} to {command.Size} pages without the first page"
            : null;
    }
}
