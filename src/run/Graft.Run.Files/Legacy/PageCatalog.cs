namespace Graft.Run.Files;

/// <summary>
/// Tracks the databases and the run (one execution of the application) that may write to them, under rules 1.
/// </summary>
internal sealed class PageCatalog
{
    private readonly SortedDictionary<string, PageDatabase> _databases = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, OpenCommit> _open = new(StringComparer.Ordinal);
    private readonly CommandValidator _validator = new();

    /// <summary>The latest run. Only this run may write, and only until it ends.</summary>
    internal LastRun Run { get; private set; }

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
            return CommandValidator.Malformed;
        }

        if (parsed.Kind == PageCommandKind.BeginRun)
        {
            Run = new LastRun(index, IsUnderWay: true);
            _open.Clear();
            return default;
        }

        bool isEnd = parsed.Kind == PageCommandKind.EndRun;
        if (CommandValidator.CheckRun(parsed.Run, Run, isEnd) is { } rejection)
        {
            return rejection;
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

        OpenCommit? open = _open.GetValueOrDefault(parsed.Database);
        PageDatabase? database = _databases.GetValueOrDefault(parsed.Database);
        if (_validator.Validate(parsed, database, open, out OpenCommit pending) is { } problem)
        {
            // Discard the earlier parts, so that the remaining ones cannot be mistaken for the complete transaction.
            bool isDropped = open?.Number == parsed.Number;
            if (isDropped)
            {
                _open.Remove(parsed.Database);
            }

            return CommandValidator.Refuse(parsed, problem) with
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
}
