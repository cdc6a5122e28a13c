using System.Text;

namespace Graft.Sqlite;

/// <summary>Checks an account's statements against its per-table permissions.</summary>
/// <remarks>
/// Views and triggers run with the privileges of their creator. So changing the schema requires permission to read and
/// write all tables.
/// </remarks>
/// <param name="account">The account that sent the statements; null if the account no longer exists.</param>
/// <param name="name">The account's name.</param>
/// <param name="isQuery">Whether the statements are queries, in which no account may write.</param>
internal abstract class StatementRights(Account? account, string name, bool isQuery)
{
    private readonly AccountRights _rights = account?.Rights ?? AccountRights.None;

    /// <summary>The account; null if it no longer exists.</summary>
    internal Account? Account => account;

    protected bool IsQuery => isQuery;

    /// <summary>The wording of errors. <see cref="WriteAuthorizer"/> sets it to that of its rule set.</summary>
    internal SqlErrors Errors { get; set; } = SqlErrors.Standard;

    /// <summary>Called before an SQL text is prepared.</summary>
    internal virtual void BeginText(ReadOnlySpan<byte> sql) { }

    /// <summary>Authorizes an action reported by SQLite.</summary>
    /// <param name="action">The action.</param>
    /// <param name="first">Usually the object of the action.</param>
    /// <param name="second">A column or an argument.</param>
    /// <param name="within">The view or trigger that performs the action; empty if the statement itself does.</param>
    /// <param name="isRunning">Whether the statement is already running.</param>
    /// <returns>The reason for rejecting the action; null if it is allowed.</returns>
    internal virtual string? Authorize(
        AuthorizerAction action,
        ReadOnlySpan<byte> first,
        ReadOnlySpan<byte> second,
        ReadOnlySpan<byte> within,
        bool isRunning
    )
    {
        if (account is null)
        {
            return Errors.UserRemoved(name);
        }

        if (isRunning && action != AuthorizerAction.Pragma)
        {
            return null;
        }

        switch (action)
        {
            case AuthorizerAction.Select
            or AuthorizerAction.Recursive
            or AuthorizerAction.Function
            or AuthorizerAction.Transaction:
                return null;
            case AuthorizerAction.Read:
                return AuthorizeRead(first, second, within);
            case AuthorizerAction.Insert or AuthorizerAction.Update or AuthorizerAction.Delete:
                // On first use, a virtual table module declares its columns with an update of the schema table. SQLite
                // itself rejects such an update from a client.
                return !OwnNames.IsSchema(first) ? AuthorizeWrite(first, within)
                    : action == AuthorizerAction.Update ? null
                    : SchemaChangeError();
            case AuthorizerAction.Pragma:
                return AuthorizePragma(first, second, isRunning);
            case AuthorizerAction.Attach or AuthorizerAction.Detach or AuthorizerAction.Savepoint:
                // These actions do not depend on permissions. ReadAuthorizer and WriteAuthorizer decide on them and
                // give the reason for a rejection.
                return null;
            default:
                return SchemaChangeError();
        }
    }

    /// <summary>Whether the account may write a table.</summary>
    internal bool MayWrite(string table) => May(TableAccess.Write, table);

    /// <summary>Returns the error message if the account may not read a table; otherwise null.</summary>
    internal string? WhyNotRead(string table) =>
        NameText.Fold(table) is var folded && May(TableAccess.Read, folded) ? null : Lacks(TableAccess.Read, folded);

    /// <summary>Returns the error message for an account that may not change the schema.</summary>
    internal string SchemaChangeError() => isQuery ? QueryErrors.ReadOnly : Errors.SchemaChangeDenied(name);

    protected abstract string? AuthorizeRead(
        ReadOnlySpan<byte> table,
        ReadOnlySpan<byte> column,
        ReadOnlySpan<byte> within
    );

    protected abstract string? AuthorizeWrite(ReadOnlySpan<byte> table, ReadOnlySpan<byte> within);

    protected bool May(TableAccess access, string table) => _rights.May(access, table);

    protected string Lacks(TableAccess access, string table) =>
        $"{name} lacks the permission {(access == TableAccess.Read ? "read" : "write")}:{table}";

    /// <summary>
    /// Returns the error message for an operation that requires read permission on all tables; null if the account has
    /// that permission.
    /// </summary>
    protected string? RequireReadAll(string operation) =>
        _rights.Everywhere.HasFlag(TableAccess.Read) ? null : Errors.ReadDenied(name, operation);

    // An account may see the structure of any table that it may read. Full-text indexes query data_version internally.
    // Clients read settings when they connect, and settings reveal no rows.
    private string? AuthorizePragma(ReadOnlySpan<byte> pragma, ReadOnlySpan<byte> argument, bool isRunning)
    {
        bool isInner = isRunning && (OwnNames.Is(pragma, "data_version"u8) || OwnNames.Is(pragma, "page_size"u8));
        bool isOfTable =
            OwnNames.Is(pragma, "table_info"u8)
            || OwnNames.Is(pragma, "table_xinfo"u8)
            || OwnNames.Is(pragma, "index_list"u8)
            || OwnNames.Is(pragma, "foreign_key_list"u8);
        bool isOfDatabase = OwnNames.Is(pragma, "user_version"u8) || OwnNames.Is(pragma, "application_id"u8);
        bool isSetting =
            isQuery && (argument.IsEmpty ? Pragmas.IsSetting(pragma) : Pragmas.TurnsOnForeignKeys(pragma, argument));
        return isInner || isSetting || OwnNames.Is(pragma, "defer_foreign_keys"u8) ? null
            : isOfDatabase && !argument.IsEmpty
                ? _rights.Everywhere.HasFlag(TableAccess.Write) ? null
                    : $"{name} lacks the permission write"
            : isOfTable && !argument.IsEmpty
                ? May(TableAccess.Read, Encoding.UTF8.GetString(argument)) ? null
                    : Lacks(TableAccess.Read, Encoding.UTF8.GetString(argument))
            : RequireReadAll($"PRAGMA {Encoding.UTF8.GetString(pragma)}");
    }
}
