using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Validates the transaction statements of a SQL file, and tracks where its open transaction begins.</summary>
internal sealed class TransactionNesting
{
    private readonly TransactionTracker _tracker = new();

    /// <summary>The line on which the open transaction begins, or zero outside a transaction.</summary>
    internal long Line { get; private set; }

    internal bool IsOpen => _tracker.IsOpen;

    /// <summary>Whether the file has turned foreign keys off. SQLite ignores that pragma in a transaction.</summary>
    internal bool AreKeysOff { get; private set; }

    /// <summary>Follows the file's next statement.</summary>
    /// <exception cref="FormatException">SQLite would reject the transaction control statement.</exception>
    internal void Follow(StatementInfo statement, long line)
    {
        switch (statement.Kind)
        {
            case StatementKind.Pragma when !IsOpen && statement.ForeignKeys is { } areOn:
                AreKeysOff = !areOn;
                break;
            case StatementKind.Malformed:
                throw Invalid(line, $"syntax error in the {statement.Keyword} statement");
            case StatementKind.Begin when IsOpen:
                throw Invalid(
                    line,
                    $"cannot start a transaction within a transaction; the one on line {Words.Number(Line)} never ends"
                );
            case StatementKind.Commit or StatementKind.Rollback when !IsOpen:
                throw Invalid(
                    line,
                    $"{statement.Keyword} has no matching BEGIN; check whether the start of the file is missing"
                );
            case StatementKind.Release or StatementKind.RollbackTo when !_tracker.HasSavepoint(statement.Name):
                throw Invalid(line, $"no such savepoint: {statement.Name}");
        }

        long start = IsOpen ? Line : line;
        _tracker.Apply(statement.Kind, statement.Name);
        Line = IsOpen ? start : 0;
    }

    private static FormatException Invalid(long line, string reason) => new($"line {Words.Number(line)}: {reason}");
}
