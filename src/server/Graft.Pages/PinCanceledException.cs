namespace Graft.Pages;

/// <summary>Thrown by a read of a version that is no longer pinned, because its pins were canceled.</summary>
internal sealed class PinCanceledException()
    : Exception(
        "The read was canceled because it kept an old version of the database for too long while the database was "
            + "changing. Run it again."
    );
