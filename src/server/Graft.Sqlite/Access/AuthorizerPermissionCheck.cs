using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Checks a write against an account's permissions under SQL rule set 1, using only the authorizer callbacks, which are
/// incomplete (<see cref="OpenedTables"/>).
/// </summary>
/// <remarks>
/// (1) Views and triggers run with their own privileges: permission to read a view, or to write a table, covers
/// everything that the view or the table's triggers do. SQLite reports the name of the view or trigger, but reports a
/// common table expression in the same way. So if the SQL text could define a common table expression, no reported name
/// is trusted and the account needs permission on the underlying tables. (2) Not every SQLite version reports the
/// columns that <c>RETURNING</c> reads from the modified table. So if the text contains that word, a write also counts
/// as a read. (3) If the account may not read a view, the error names the view, not the underlying table. Otherwise the
/// error would lead an administrator to grant access to the table.
/// </remarks>
/// <param name="account">The account that sent the statements; null if the account no longer exists.</param>
/// <param name="name">The account's name.</param>
/// <param name="triggers">The names of the database's triggers.</param>
internal sealed class AuthorizerPermissionCheck(Account? account, string name, IReadOnlySet<string> triggers)
    : StatementRights(account, name, isQuery: false)
{
    private bool _isPlain;
    private bool _returns;

    internal override void BeginText(ReadOnlySpan<byte> sql) =>
        (_isPlain, _returns) = (!SqlText.Contains(sql, "WITH"u8), SqlText.Contains(sql, "RETURNING"u8));

    protected override string? AuthorizeRead(
        ReadOnlySpan<byte> table,
        ReadOnlySpan<byte> column,
        ReadOnlySpan<byte> within
    ) =>
        OwnNames.Is(table, "json_each"u8)
        || OwnNames.Is(table, "json_tree"u8)
        || OwnNames.BeginsWith(table, "pragma_"u8)
        || (OwnNames.IsSchema(table) && OwnNames.Is(column, "ROWID"u8))
            ? null
            : Require(TableAccess.Read, table, within);

    protected override string? AuthorizeWrite(ReadOnlySpan<byte> table, ReadOnlySpan<byte> within) =>
        Require(TableAccess.Write, table, within)
        ?? (_returns && within.IsEmpty ? Require(TableAccess.Read, table, within) : null);

    private string? Require(TableAccess access, ReadOnlySpan<byte> table, ReadOnlySpan<byte> within)
    {
        string tableName = Encoding.UTF8.GetString(table);
        if (May(access, tableName))
        {
            return null;
        }

        string viewOrTrigger = _isPlain ? Encoding.UTF8.GetString(within) : "";
        return
            viewOrTrigger.Length > 0
            && (
                triggers.Contains(viewOrTrigger) || (access == TableAccess.Read && May(TableAccess.Read, viewOrTrigger))
            )
            ? null
            : Lacks(access, viewOrTrigger.Length > 0 && access == TableAccess.Read ? viewOrTrigger : tableName);
    }
}
