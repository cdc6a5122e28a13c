using System.Globalization;

namespace Graft.Sqlite;

/// <summary>Turns SQLite's error for a statement that has failed into the error that the client gets.</summary>
internal static class StatementErrors
{
    private const string TooDeepTriggers = "too many levels of trigger recursion";

    /// <summary>Rewords an error. Call this before resetting the statement.</summary>
    internal static (int Code, string Message) Explain(
        WriterSession session,
        int code,
        string message,
        StatementTraits traits
    )
    {
        (code, message) = session.Errors.Translate(code, message, session.Hooks.Authorizer.Refusal);
        message = ExplainTriggerDepth(session, WithoutCondition(session, code, message));
        message = session.Rules.ExplainsValueLimit ? SqlErrors.WithValueLimit(code, message) : message;
        return (code, ExplainFull(session, code, message, traits));
    }

    /// <summary>Returns the error as a replicated result.</summary>
    /// <exception cref="SqliteException">The error is local to this node.</exception>
    internal static (int Code, string Message) ResultOf(WriterSession session, int code, string message) =>
        ErrorClass.ResultOf(code, message, session.Vfs.SawFailure, session.Connection.Library, session.Errors);

    internal static string ExplainVacuum(WriterSession session, string message) =>
        message == "cannot VACUUM from within a transaction" ? session.Errors.VacuumNotAlone : message;

    internal static string ExplainFull(WriterSession session, int code, string error, StatementTraits traits) =>
        code == ResultCode.Full && session.Temporary.IsUsed && traits.HasFlag(StatementTraits.WritesTemporary)
            ? SqlErrors.TemporarySpaceExceeded(error, TemporarySchema.BytesMax)
        : code == ResultCode.Full && !session.Vfs.SawFailure && session.Limits.Size is { IsOn: true } size
            ? (
                HasExhaustedCounter(session)
                    ? DatabaseErrors.FullOrExhausted(size.State)
                    : DatabaseErrors.Full(size.State)
            )
        : error;

    // SQLite reports an exhausted AUTOINCREMENT exactly as it reports max_page_count (OP_NewRowid in vdbe.c).
    private static bool HasExhaustedCounter(WriterSession session)
    {
        try
        {
            return session.Connection.Scalar("SELECT 1 FROM main.sqlite_sequence WHERE seq=9223372036854775807")
                is not null;
        }
        catch (SqliteException missing) when (ErrorClass.IsResult(missing.Code, session.Vfs.SawFailure))
        {
            // No table has AUTOINCREMENT.
            return false;
        }
    }

    // SQLite's error contains the text of an unnamed CHECK constraint, or the name of an expression index
    // (sqlite3UniqueConstraint in insert.c). Hide both from an account that has write but not read permission on the
    // table.
    private static string WithoutCondition(WriterSession session, int code, string message)
    {
        bool isHidden =
            session.Rules.HidesConditions
            && session.Hooks.Authorizer.Rights is BytecodePermissionCheck { WritesHidden: true }
            && (code == ResultCode.ConstraintCheck || message.Contains(": index '", StringComparison.Ordinal));
        return isHidden ? message.Split(':')[0] : message;
    }

    private static string ExplainTriggerDepth(WriterSession session, string message) =>
        message == TooDeepTriggers && session.Hooks.TriggerDepth is < TriggerFrames.DepthMax and int depth
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{message}: at more than {depth} levels, these triggers could need more memory than a statement may "
                    + $"use; use shorter values, or split the work into several statements"
            )
            : message;
}
