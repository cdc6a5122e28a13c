using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Creates shell sessions that test packages in the way that a user would run them.</summary>
internal static class PackageSession
{
    internal static PageSession Create()
    {
        Prerequisite.RequireLinuxX64();
        var session = new PageSession();

        // ./test tunes the runtime, but the packaged programs must work without that tuning.
        session.Type(new PageCommand("for setting in $GRAFT_TEST_TUNING; do unset \"${setting%%=*}\"; done", ""));

        // Remove the wrapper around the build output, so that only the packaged program is tested.
        session.Type(new PageCommand("rm graft", ""));
        return session;
    }
}
