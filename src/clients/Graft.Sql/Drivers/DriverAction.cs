namespace Graft.Sqlite;

/// <summary>What a driver must do after an error. The values are part of the wire format.</summary>
internal enum DriverAction : byte
{
    None = 0,

    /// <summary>Report the error.</summary>
    Fail = 1,

    /// <summary>Send the same request to another node.</summary>
    Resend = 2,

    /// <summary>Send the request with a new key, because the old one had no effect and never will.</summary>
    NewKey = 3,

    /// <summary>Report that the transaction was rolled back.</summary>
    RestartTransaction = 4,

    /// <summary>Report that the outcome can't be determined.</summary>
    Unknown = 5,
}
