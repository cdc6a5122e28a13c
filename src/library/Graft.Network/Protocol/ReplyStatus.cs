namespace Graft.Network;

/// <summary>The statuses that a node returns for a call. The values are part of the wire format.</summary>
internal static class ReplyStatus
{
    /// <summary>The call succeeded. The body contains the result.</summary>
    public const ushort Done = 0;

    /// <summary>The call was rejected and had no effect. The body is a <see cref="FailureReply"/>.</summary>
    public const ushort Rejected = 1;

    /// <summary>
    /// The outcome is unknown: the call may or may not take effect. The body is a <see cref="FailureReply"/>.
    /// </summary>
    public const ushort Unknown = 2;

    /// <summary>The read was not served and is safe to retry. The body is a <see cref="FailureReply"/>.</summary>
    public const ushort NotRead = 3;

    /// <summary>The application rejected the query. The body is the application's error message.</summary>
    public const ushort QueryFailed = 4;
}
