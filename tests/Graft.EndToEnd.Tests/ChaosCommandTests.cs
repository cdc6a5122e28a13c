using System.Diagnostics;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs each layer of ./chaos for 15 seconds, or for a minute under <c>./test --long</c>.</summary>
[Collection(nameof(Busy))]
[Trait("Tier", "All")]
public sealed class ChaosCommandTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("run")]
    [InlineData("start")]
    public async Task All_guarantees_hold_under_injected_faults(string layer)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Processes are broken with what Linux has.");
        using CancellationTokenSource bound = HangLimit.Start();
        string[] typed =
        [
            ExampleProcess.PathOf("Graft.Chaos"),
            "--layer",
            layer,
            "--minutes",
            TestTier.Size(quick: "0.25", all: "0.25", soak: "1"),
            "--seed",
            $"{Settings.ChaosSeed}",
        ];
        var start = new ProcessStartInfo("dotnet", typed)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };

        using Process process = Process.Start(start)!;
        try
        {
            Task<string> error = process.StandardError.ReadToEndAsync(bound.Token);
            string said = await process.StandardOutput.ReadToEndAsync(bound.Token);
            await process.WaitForExitAsync(bound.Token);
            output.WriteLine(said);

            Assert.True(process.ExitCode == 0, $"{said}\n{await error}");
        }
        finally
        {
            if (!process.HasExited)
            {
                process.Kill();
            }
        }
    }
}
