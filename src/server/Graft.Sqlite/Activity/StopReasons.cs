namespace Graft.Sqlite;

/// <summary>The errors of stopped work. Only one node runs such work, so no rule set fixes the wording.</summary>
/// <remarks>The code is SQLITE_ABORT, because clients resend a write after SQLITE_INTERRUPT.</remarks>
internal static class StopReasons
{
    internal static SqlFailure Canceled { get; } =
        new(
            SqlFailure.OfRequest,
            ResultCode.Abort,
            "the request was canceled by its user or an administrator. Nothing was applied"
        );

    internal static SqlFailure Dropped { get; } =
        new(
            SqlFailure.OfRequest,
            ResultCode.Abort,
            "the request was stopped because the database is being dropped. Nothing was applied"
        );

    internal static SqlFailure TimeLimit(TimeSpan limit) =>
        new(
            SqlFailure.OfRequest,
            ResultCode.Abort,
            $"the request was stopped because it kept other writes waiting for {ClusterSetting.Format(limit)}; "
                + $"do less in one request, raise the cluster setting {ClusterSetting.WriteTimeLimit.Key}, or ask for "
                + "more time (graft command --time-limit, time_limit over HTTP, CommandTimeout in ADO.NET, or "
                + "PRAGMA write_time_limit in a libSQL client). Nothing was applied"
        );
}
