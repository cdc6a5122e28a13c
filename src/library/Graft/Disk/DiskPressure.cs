namespace Graft;

/// <summary>How urgently a node needs disk space.</summary>
internal enum DiskPressure
{
    None,

    /// <summary>Writes still fit. Space is reclaimed where that is cheap and disturbs no client.</summary>
    Low,

    /// <summary>Writes wait or are rejected. All space that can be reclaimed is.</summary>
    Urgent,
}
