using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests the project that <c>dotnet new graft</c> creates.</summary>
/// <remarks>
/// <see cref="ExampleTests"/> run its program, and <see cref="NuGetPackageTests"/> do so with packages.
/// </remarks>
[Trait("Tier", "All")]
public sealed class TemplateTests
{
    [Fact]
    public async Task A_new_project_has_its_own_name_everywhere()
    {
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();

        // Use a private hive, so that the machine's templates are not modified.
        Type("new() { dotnet new \"$@\" --debug:custom-hive \"$PWD/hive\"; }");
        Type("new install \"$GRAFT/templates/graft\"");
        Type("new graft -o Tally --skipRestore true");
        Type("diff \"$GRAFT/templates/graft/Program.cs\" Tally/Program.cs");
        Type("head -n 1 Tally/README.md", "# Tally\n");
        Type("ls Tally", "Program.cs\nProperties\nREADME.md\nTally.csproj\n");
        Type("! grep -r GraftApp Tally");
        await session.AssertAsync(bound.Token);

        void Type(string text, string shown = "") => session.Type(new PageCommand(text, shown));
    }
}
