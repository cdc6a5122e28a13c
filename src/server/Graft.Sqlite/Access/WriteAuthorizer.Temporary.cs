using System.Text;

namespace Graft.Sqlite;

/// <content>The temporary schema (docs/internals/sqlite-effects.md, "Temporary objects").</content>
internal sealed partial class WriteAuthorizer
{
    internal TemporarySchema Temporary { get; } = temporary;

    private bool ReplicatesEffects => Temporary.IsAllowed;

    // Records which schema an action writes. Returns the reason to reject the action, in addition to the checks that
    // apply to both schemas.
    private string? CheckSchemaOf(
        AuthorizerAction action,
        ReadOnlySpan<byte> first,
        ReadOnlySpan<byte> second,
        ReadOnlySpan<byte> database
    )
    {
        if (!rules.AllowsEffects || !MayWrite(action))
        {
            return null;
        }

        bool isTemporary = OwnNames.Is(action == AuthorizerAction.AlterTable ? first : database, "temp"u8);
        if (action == AuthorizerAction.Pragma)
        {
            // The value would stay in the connection, where later requests could read it.
            bool isHeader = OwnNames.Is(first, "user_version"u8) || OwnNames.Is(first, "application_id"u8);
            return isTemporary && isHeader && !second.IsEmpty
                ? Errors.PragmaNotAllowed($"temp.{Encoding.UTF8.GetString(first)}")
                : null;
        }

        // ALTER TABLE updates both schema tables, and a virtual table declares its columns with such an update.
        bool isOfSchema = OwnNames.IsSchema(first) || OwnNames.Is(first, "sqlite_temp_master"u8);
        if (isOfSchema && action == AuthorizerAction.Update)
        {
            return null;
        }

        Traits |= isTemporary ? StatementTraits.WritesTemporary : StatementTraits.WritesMain;
        if (!isTemporary)
        {
            // SQLite also reports DROP TABLE as a delete (sqlite3DropTable in build.c).
            bool overwrites =
                action is AuthorizerAction.Update or AuthorizerAction.Delete
                && !OwnNames.BeginsWith(first, "sqlite_"u8);
            Traits |= overwrites ? StatementTraits.OverwritesMain : 0;
            return null;
        }

        Traits |= isOfSchema && action == AuthorizerAction.Insert ? StatementTraits.CreatesTemporary : 0;
        if (!Temporary.IsAllowed)
        {
            // SQLite reports CREATE TRIGGER temp.name as an ordinary trigger (sqlite3BeginTrigger in trigger.c), so
            // only the insert into the schema table reveals it.
            return Errors.TemporaryObject;
        }

        // Temporary views and triggers would run with more privileges than the account has.
        if (Rights is not null)
        {
            return Rights.SchemaChangeError();
        }

        Temporary.MarkUsed();
        return action switch
        {
            AuthorizerAction.CreateVirtualTable => SqlErrors.TemporaryVirtualTable,
            AuthorizerAction.CreateTempTable
            or AuthorizerAction.CreateTempView
            or AuthorizerAction.CreateTable
            or AuthorizerAction.CreateView when TemporarySchema.IsReserved(first) => SqlErrors.ReservedTemporaryName,
            _ => null,
        };
    }

    private static bool MayWrite(AuthorizerAction action) =>
        action
            is not (
                AuthorizerAction.Read
                or AuthorizerAction.Select
                or AuthorizerAction.Function
                or AuthorizerAction.Recursive
                or AuthorizerAction.Transaction
                or AuthorizerAction.Savepoint
                or AuthorizerAction.Attach
                or AuthorizerAction.Detach
            );
}
