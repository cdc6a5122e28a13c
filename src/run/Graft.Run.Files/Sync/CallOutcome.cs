namespace Graft.Run.Files;

/// <summary>What the inotify events show about an announced call.</summary>
internal enum CallOutcome : byte
{
    /// <summary>An event confirms the call.</summary>
    Succeeded,

    /// <summary>The call has no event, but the event may have been missed.</summary>
    Unknown,

    /// <summary>The call should have had an event, so it has failed or is still running.</summary>
    NoEffect,
}
