using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Remembers the packages that the tests of one class have built, so that each kind is built once.</summary>
public sealed class BuiltPackages : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-packages-").FullName;

    /// <summary>
    /// The time added to the hang limit of a test that builds Graft. Such a build needs minutes of CPU time, and shares
    /// the cores with all other tests.
    /// </summary>
    internal static TimeSpan BuildAllowance => HangLimit.Duration * 2;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>
    /// Creates a session in which <c>made KIND</c> prints the path of a package, and <c>$SHARED</c> is a directory that
    /// outlives the session.
    /// </summary>
    internal PageSession NewSession()
    {
        Prerequisite.RequireLinuxX64();
        var session = new PageSession();

        // At its default level, xz takes more than a minute for each Debian package (dpkg-deb(1), ENVIRONMENT). Older
        // versions of dpkg-deb know only the level.
        session.Environment["DPKG_DEB_COMPRESSOR_TYPE"] = "gzip";
        session.Environment["DPKG_DEB_COMPRESSOR_LEVEL"] = "1";
        session.Environment["SHARED"] = _directory;
        session.Type(
            new PageCommand(
                """
                made() {
                  local path
                  [[ -f $SHARED/$1 ]] ||
                    { path=$(env $GRAFT_TEST_TUNING "$GRAFT/package" "$1" | tail -n 1) && echo "$path" >"$SHARED/$1"; }
                  cat "$SHARED/$1"
                }
                """,
                ""
            )
        );

        // ./test tunes the runtime for the builds, but the packaged programs must work without that tuning.
        session.Type(new PageCommand("for setting in $GRAFT_TEST_TUNING; do unset \"${setting%%=*}\"; done", ""));

        // Remove the wrapper around the build output, so that only the packaged program is tested.
        session.Type(new PageCommand("rm graft", ""));
        return session;
    }
}
