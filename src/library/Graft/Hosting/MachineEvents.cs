using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>Log events about the data of a host's state machine.</summary>
internal static partial class MachineEvents
{
    [LoggerMessage(1013, LogLevel.Warning, "{Group}: {Reason}")]
    internal static partial void Partial(ILogger logger, Consensus.GroupId group, string reason);
}
