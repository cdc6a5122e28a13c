using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The SQLite authorizer for queries, which restricts reads. SQLite itself prevents writes (<c>query_only</c>).
/// </summary>
internal sealed class ReadAuthorizer(ExtensionSet extensions)
{
    // True only while a statement runs. The default is false, so a caller that just prepares a statement gets the full
    // checks.
    private bool _isRunning;

    /// <summary>Whether Graft's own SQL is executing, which bypasses all checks.</summary>
    internal bool IsTrusted
    {
        get;
        set => (field, _isRunning) = (value, false);
    } = true;

    /// <summary>The caller's permissions; null if the caller may read everything.</summary>
    internal BytecodePermissionCheck? Rights { get; set; }

    /// <summary>
    /// Views that read an internal table. The inner statements of a full-text index could use such a view as their
    /// content source.
    /// </summary>
    internal IReadOnlySet<string> ViewsOfOwn { get; set; } = SchemaNames.Empty.ViewsOfOwn;

    /// <summary>The functions that the client's statements, and their views and triggers, must not call.</summary>
    internal ClientFunctions? ClientFunctions { get; set; }

    /// <summary>The reason the last statement was rejected; null if there was no rejection.</summary>
    internal string? Refusal { get; set; }

    /// <summary>Whether a statement prepared since this flag was last reset runs an integrity check.</summary>
    internal bool SawCheck { get; set; }

    /// <summary>
    /// The traits seen since the last reset that concern internal tables: a listing of all tables, or a pragma that
    /// describes an internal one.
    /// </summary>
    internal StatementTraits Traits { get; set; }

    /// <summary>
    /// Called before a client's statement runs. Later callbacks concern the statements that virtual tables prepare
    /// internally.
    /// </summary>
    internal void BeginRun() => (IsTrusted, _isRunning, Refusal) = (false, true, null);

    internal AuthorizerResult Authorize(
        AuthorizerAction action,
        ReadOnlySpan<byte> first,
        ReadOnlySpan<byte> second,
        ReadOnlySpan<byte> within
    )
    {
        if (IsTrusted)
        {
            return AuthorizerResult.Allow;
        }

        if (action == AuthorizerAction.Pragma && Pragmas.RequestsWal(first, second))
        {
            return AuthorizerResult.Allow;
        }

        // SQLite compiles an ignored pragma to nothing. How tables are renamed is irrelevant to a query.
        if (
            action == AuthorizerAction.Pragma
            && (
                Pragmas.ChangesNothing(first, second) || (!second.IsEmpty && OwnNames.Is(first, "legacy_alter_table"u8))
            )
        )
        {
            return AuthorizerResult.Ignore;
        }

        if (Rights?.Authorize(action, first, second, within, _isRunning) is { } permissionError)
        {
            return Refuse(permissionError);
        }

        switch (action)
        {
            case AuthorizerAction.Attach or AuthorizerAction.Detach:
                return Refuse(SqlErrors.Standard.AttachNotAllowed);
            case AuthorizerAction.Pragma when extensions.Problem is { } problem && ListsExtensions(first):
                return Refuse(problem);
            case AuthorizerAction.Pragma:
                Traits |= OwnNames.Is(first, "table_list"u8) ? StatementTraits.ListsTables : StatementTraits.None;
                if (Pragmas.DescribesInternal(first, second))
                {
                    Traits |= StatementTraits.TellsOfOwn;

                    // We cannot filter the rows of a table-valued pragma, so have SQLite ignore the pragma.
                    return _isRunning ? AuthorizerResult.Ignore : AuthorizerResult.Allow;
                }

                SawCheck |= OwnNames.Is(first, "integrity_check"u8) || OwnNames.Is(first, "quick_check"u8);
                if (!second.IsEmpty && OwnNames.Is(first, "recursive_triggers"u8))
                {
                    return Refuse(SqlErrors.Standard.RecursiveTriggersPragmaAlone);
                }

                if (Pragmas.CanInvalidateData(first, second))
                {
                    return Refuse(SqlErrors.UnsafePragma(Encoding.UTF8.GetString(first)));
                }

                // Many clients send foreign_keys=ON when they connect. In a query, the pragma never changes the
                // cluster's foreign key enforcement.
                if (Pragmas.TurnsOnForeignKeys(first, second))
                {
                    return AuthorizerResult.Ignore;
                }

                return Pragmas.IsForReads(first, !second.IsEmpty)
                    ? AuthorizerResult.Allow
                    : Refuse(
                        Pragmas.IsForWrites(first, !second.IsEmpty)
                            ? QueryErrors.ReadOnly
                            : SqlErrors.Standard.PragmaNotAllowed(Encoding.UTF8.GetString(first))
                    );
            case AuthorizerAction.Transaction or AuthorizerAction.Savepoint:
                return Refuse(
                    "transaction statements are not allowed in a query, which already reads a single snapshot; "
                        + "remove BEGIN, COMMIT, ROLLBACK and SAVEPOINT"
                );
            case AuthorizerAction.Function when !_isRunning && ClientFunctions?.WhyNotCall(second) is { } conflict:
                return Refuse(conflict);
            case AuthorizerAction.Function:
                return Modules.WhyNotCall(second, SqlErrors.Standard) is { } reason
                    ? Refuse(reason)
                    : AuthorizerResult.Allow;
            case AuthorizerAction.Read
            or AuthorizerAction.Insert
            or AuthorizerAction.Update
            or AuthorizerAction.Delete when OwnNames.IsOurs(first) || OwnNames.Is(first, "sqlite_dbpage"u8):
                return Refuse(SqlErrors.Standard.ReservedName);
            case AuthorizerAction.Read
                when ViewsOfOwn.Count > 0 && ViewsOfOwn.Contains(NameText.Fold(Encoding.UTF8.GetString(first))):
                return Refuse(SqlErrors.Standard.ReservedName);
            default:
                return AuthorizerResult.Allow;
        }
    }

    // These would succeed with fewer rows on a node that lacks an extension.
    private static bool ListsExtensions(ReadOnlySpan<byte> pragma) =>
        OwnNames.Is(pragma, "function_list"u8) || OwnNames.Is(pragma, "module_list"u8);

    private AuthorizerResult Refuse(string reason)
    {
        Refusal ??= reason;
        return AuthorizerResult.Deny;
    }
}
