using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Moves the virtual tables of a dump to its closing <c>PRAGMA writable_schema</c>.</summary>
/// <remarks>
/// A dump inserts a virtual table into the schema before it fills the shadow tables. Those become read-only when a
/// batch commits the virtual table. The number of steps stays the same, because <c>--skip</c> counts them.
/// </remarks>
internal sealed class VirtualTableDeferral
{
    private static readonly SqlStatement Placeholder = new("SELECT 1 WHERE 0");

    private readonly StringBuilder _rows = new();

    internal static bool IsSchemaPragma(StatementInfo info) =>
        ConnectionPragmas.FlagOf(info) == PragmaFlags.WritableSchema;

    /// <summary>Returns the step to run instead. The last step that is passed must be such a pragma.</summary>
    internal ImportStep Rewrite(ImportStep step, StatementInfo info)
    {
        string sql = step.Statement.Sql;
        if (info.InsertsRows && ScriptNeeds.DefinitionIn(sql) is not null)
        {
            _rows.Append(sql);
            return step with { Statement = Placeholder };
        }

        if (_rows.Length == 0 || !IsSchemaPragma(info))
        {
            return step;
        }

        step = step with { Statement = new SqlStatement($"{_rows}{sql}"), Size = step.Size + _rows.Length };
        _rows.Clear();
        return step;
    }
}
