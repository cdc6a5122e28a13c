using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs a copy of <c>./package</c> with a fake <c>dotnet</c> command.</summary>
public sealed class PackageScriptTests
{
    [Theory]
    [InlineData("tool")]
    [InlineData("nuget")]
    public async Task The_NuGet_source_never_contains_a_partly_written_package(string kind)
    {
        Prerequisite.RequireLinuxX64();
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();
        session.Write(
            "dotnet",
            """
            #!/bin/sh
            case $1 in
              msbuild) echo 1.0.0 ;;
              nuget) echo "global-packages: $PWD/cache" ;;
              pack)
                until [ "$1" = --output ]; do shift; done
                echo start >"$2/Graft.nupkg"
                find artifacts/packages -type f >visible
                echo end >>"$2/Graft.nupkg"
                ;;
            esac

            """
        );
        session.Type(new PageCommand("chmod +x dotnet && cp \"$GRAFT/package\" .", ""));
        session.Type(new PageCommand("ln -s \"$GRAFT\"/{eng,global.json,src,templates} .", ""));

        session.Type(new PageCommand($"./package {kind}", ""));

        session.Type(new PageCommand("cat visible artifacts/packages/Graft.nupkg", "start\nend\n"));
        await session.AssertAsync(bound.Token);
    }
}
