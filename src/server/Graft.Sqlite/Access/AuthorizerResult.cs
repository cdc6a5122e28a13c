namespace Graft.Sqlite;

/// <summary>The return codes of an authorizer callback. The values are SQLite's.</summary>
internal enum AuthorizerResult
{
    /// <summary>The action is allowed.</summary>
    Allow = 0,

    /// <summary>Preparing the statement fails.</summary>
    Deny = 1,

    /// <summary>The column reads as NULL, or the table or pragma is skipped.</summary>
    Ignore = 2,
}
