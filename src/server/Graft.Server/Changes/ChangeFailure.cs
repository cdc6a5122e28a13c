using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The reason why a stream of row changes can't start or continue.</summary>
/// <param name="Status">The HTTP status, if the response hasn't started.</param>
/// <param name="Code">The stable name that clients branch on.</param>
/// <param name="Message">The error message.</param>
/// <param name="OldestPosition">The lowest position that a subscriber can start from; zero if irrelevant.</param>
internal sealed record ChangeFailure(int Status, string Code, string Message, long OldestPosition = 0)
{
    /// <summary>Whether the same request may succeed later, or on another node.</summary>
    internal bool IsTransient => Status == StatusCodes.Status503ServiceUnavailable;

    internal static ChangeFailure Dropped { get; } =
        new(StatusCodes.Status404NotFound, "database_dropped", "the database was dropped");

    internal static ChangeFailure Unavailable(string message) =>
        new(StatusCodes.Status503ServiceUnavailable, "unavailable", message);

    internal static ChangeFailure Of(Exception failure)
    {
        if (failure is not ChangeStreamException refused)
        {
            return Failures.IsOfMissingGroup(failure) ? Dropped : Unavailable(failure.Message);
        }

        (int status, string code) = refused.Error switch
        {
            ChangeStreamError.Disabled => (StatusCodes.Status409Conflict, "disabled"),
            ChangeStreamError.StatementReplication => (StatusCodes.Status409Conflict, "statement_replication"),
            ChangeStreamError.PositionExpired => (StatusCodes.Status410Gone, "position_expired"),
            ChangeStreamError.PositionUnknown => (StatusCodes.Status410Gone, "position_unknown"),
            ChangeStreamError.Forbidden => (StatusCodes.Status403Forbidden, "forbidden"),
            ChangeStreamError.NoSuchTable => (StatusCodes.Status404NotFound, "no_such_table"),
            _ => (StatusCodes.Status503ServiceUnavailable, "unavailable"),
        };
        return new ChangeFailure(status, code, refused.Message, refused.OldestPosition);
    }

    internal void Write(GoJson json)
    {
        json.BeginObject();
        ChangeJson.WriteText(json, "op", "error");
        ChangeJson.WriteText(json, "code", Code);
        ChangeJson.WriteText(json, "error", Message);
        if (OldestPosition > 0)
        {
            json.Name("oldest_position");
            json.Number(OldestPosition);
        }

        json.EndObject();
    }
}
