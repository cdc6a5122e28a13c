namespace Graft.Run.Files;

/// <summary>Why a directory has no watch of its own.</summary>
internal enum UnwatchedCause
{
    /// <summary>The limit on inotify watches was reached.</summary>
    WatchLimit,

    /// <summary>A bind mount shows the directory at another path too, which has the watch.</summary>
    SecondPath,
}
