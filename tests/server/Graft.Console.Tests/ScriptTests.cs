using System.Diagnostics;
using Graft.Testing;

namespace Graft.Pages.Tests;

/// <summary>Runs the tests of the console's JavaScript modules, in the <c>js</c> folder.</summary>
public sealed class ScriptTests
{
    [Fact]
    public async Task The_modules_of_the_page_pass_their_tests()
    {
        // Playwright bundles Node.js.
        string folder = Path.Join(AppContext.BaseDirectory, ".playwright", "node");
        string node = Assert.Single(Directory.GetFiles(folder, "node*", SearchOption.AllDirectories));
        string[] tests = Directory.GetFiles(
            Path.Join(SourceTree.Root, "tests", "server", "Graft.Console.Tests", "js"),
            "*.test.mjs"
        );
        Assert.NotEmpty(tests);

        using var process = Process.Start(
            new ProcessStartInfo(node, ["--test", .. tests]) { RedirectStandardOutput = true, UseShellExecute = false }
        )!;
        string output = await process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);

        Assert.True(process.ExitCode == 0, output);
    }
}
