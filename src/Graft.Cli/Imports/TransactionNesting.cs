using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Tracks the open transaction and savepoints of a SQL file, as SQLite would (https://sqlite.org/lang_savepoint.html).
/// </summary>
internal sealed class TransactionNesting
{
    private readonly List<string> _savepoints = [];

    // Whether SAVEPOINT began the transaction. Releasing that savepoint commits.
    private bool _isOfSavepoint;

    /// <summary>The line on which the open transaction begins, or zero outside a transaction.</summary>
    internal long Line { get; private set; }

    internal bool IsOpen => Line > 0;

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
            case StatementKind.Begin:
                (Line, _isOfSavepoint) = (line, false);
                break;
            case StatementKind.Commit or StatementKind.Rollback when !IsOpen:
                throw Invalid(
                    line,
                    $"{statement.Keyword} has no matching BEGIN; check whether the start of the file is missing"
                );
            case StatementKind.Commit or StatementKind.Rollback:
                Line = 0;
                _savepoints.Clear();
                break;
            case StatementKind.Savepoint:
                (Line, _isOfSavepoint) = IsOpen ? (Line, _isOfSavepoint) : (line, true);
                _savepoints.Add(NameText.Fold(statement.Name));
                break;
            case StatementKind.Release or StatementKind.RollbackTo:
                int at = _savepoints.LastIndexOf(NameText.Fold(statement.Name));
                int kept =
                    at < 0 ? throw Invalid(line, $"no such savepoint: {statement.Name}")
                    : statement.Kind == StatementKind.Release ? at
                    : at + 1;
                _savepoints.RemoveRange(kept, _savepoints.Count - kept);
                Line = kept == 0 && _isOfSavepoint ? 0 : Line;
                break;
        }
    }

    private static FormatException Invalid(long line, string reason) => new($"line {Words.Number(line)}: {reason}");
}
