using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The virtual table rows that an entry has inserted into <c>sqlite_schema</c>, as dumps from SQLite's shell do. They
/// are held here until all shadow tables exist.
/// </summary>
internal sealed class VirtualTableRows(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    EntryBudget budget
)
{
    private readonly WriteAuthorizer _authorizer = session.Hooks.Authorizer;
    private readonly List<VirtualTableRow> _rows = [];

    // The rows at the start of the entry's own transaction, and at each of its open savepoints.
    private readonly List<VirtualTableRow[]> _saved = [];

    /// <summary>Whether the entry may currently insert such rows (<c>PRAGMA writable_schema=ON</c>).</summary>
    internal bool AreAccepted { get; set; }

    internal void Clear() => _rows.Clear();

    /// <summary>Saves the rows when the entry begins its own transaction (depth 0) or a savepoint.</summary>
    internal void Save(int depth)
    {
        _saved.RemoveRange(depth, _saved.Count - depth);
        _saved.Add([.. _rows]);
    }

    /// <summary>Restores the saved rows when that transaction or savepoint is rolled back.</summary>
    internal void RollBack(int depth)
    {
        // The earlier rows may have been added to the schema in the meantime, and the rollback has removed them again.
        _rows.Clear();
        _rows.AddRange(_saved[depth]);
    }

    // Hold back the row until all of the virtual table's shadow tables exist. SQLite's shell likewise sees the table
    // only after the schema is reloaded.
    internal void Insert(VirtualTableRow row)
    {
        progress.Ordinal++;
        SqlCost cost = session.Measure.First(row.Sql, session.Costs, out _);
        if (!budget.PayFor(cost))
        {
            return;
        }

        // Compile the SQL without running it, in order to authorize the statement like any other CREATE VIRTUAL TABLE
        // and to verify that the definition is valid in a schema.
        _authorizer.Rights?.BeginText(row.Sql);
        _authorizer.BeginPrepare(session.Costs, budget.Meter.LeftAtOnce, [], session.HasOpenForeignKeys());
        int code = session.Connection.TryPrepare(row.Sql, keep: false, out SqliteStatement? statement, out int used);
        _authorizer.IsTrusted = true;
        statement?.Dispose();
        progress.Traits |= _authorizer.Traits;
        if (code != ResultCode.Ok)
        {
            (code, string message) = session.Errors.Translate(code, session.Connection.Message, _authorizer.Refusal);
            outcome.FailOrThrow(code, message);
        }
        else if (
            used != row.Sql.Length
            || !_authorizer.Traits.HasFlag(StatementTraits.ChangesSchema)
            || !row.MatchesDefinition
            || _rows.Exists(other => OwnNames.Is(other.Name, row.Name))
        )
        {
            outcome.Fail(ResultCode.Error, session.Errors.InvalidVirtualTableRow(Encoding.UTF8.GetString(row.Name)));
        }
        else
        {
            _rows.Add(row);
            progress.HasWritten = true;
            outcome.WriteChange(1);
        }
    }

    internal void AddToSchema()
    {
        AreAccepted = false;
        if (_rows.Count == 0 || !outcome.CanContinue() || !budget.PayForSchema(StatementTraits.ChangesSchema))
        {
            return;
        }

        foreach (VirtualTableRow row in _rows)
        {
            if (!row.TryAdd(session))
            {
                outcome.Refuse(ResultCode.Error, session.Errors.TableExists(Encoding.UTF8.GetString(row.Name)));
                return;
            }

            if (row.HasAutomerge(session.Connection))
            {
                outcome.Refuse(ResultCode.Error, session.Errors.Automerge);
                return;
            }
        }

        Clear();

        // This reloads the schema, which makes SQLite see the new tables.
        session.ReloadStatistics();
    }
}
