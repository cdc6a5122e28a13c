namespace Graft.Server;

/// <summary>The access mode of the web console at <c>/ui/</c>.</summary>
public enum ConsoleMode
{
    /// <summary>The console can do everything that the logged-in user is permitted to do.</summary>
    On,

    /// <summary>The console can display information but not change anything.</summary>
    ReadOnly,

    /// <summary>The console isn't served, and browsers can't log in.</summary>
    Off,
}
