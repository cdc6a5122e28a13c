using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>
/// A view that exists from the confirmation of an undo until its script, which requires and drops it.
/// </summary>
/// <remarks>
/// SQL can't tell whether a load or a restore has replaced the database, because the new one may have the same schema
/// and similar rows. But the new one lacks this view. A view leaves <see cref="SchemaChanges.Guard"/> and the evidence
/// about tables unaffected.
/// </remarks>
/// <param name="entry">The write to undo. Its next undo replaces a view that a killed command has left behind.</param>
/// <param name="token">A random number that distinguishes the view from such a copy in a backup.</param>
internal sealed class UndoGuard(ulong entry, long token)
{
    internal const string Prefix = $"{UndoJournal.Table}_guard_";

    private readonly string _name = $"{Prefix}{Literal((long)entry)}";

    /// <summary>The statements that create the view.</summary>
    internal string Create => $"DROP VIEW IF EXISTS {_name};\n{Definition};\n";

    /// <summary>The statements that drop the view, and fail if it doesn't exist.</summary>
    internal string Consume => $"{Require(Exists)}DROP VIEW {_name};\n";

    /// <summary>A condition that the view exists.</summary>
    internal string Exists => $"EXISTS (SELECT 1 FROM sqlite_master WHERE sql='{Definition}')";

    private string Definition => $"CREATE VIEW {_name} AS SELECT {Literal(token)} AS token";
}
