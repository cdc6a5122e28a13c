using System.Diagnostics;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

[Trait("Tier", "All")]
public sealed class HeapGaugeTests
{
    private const string Done = "done";

    [Theory]
    [InlineData("half")]
    [InlineData("all")]
    public async Task Accepted_buffers_can_be_allocated_after_others_were_freed(string freed)
    {
        Assert.SkipWhen(OperatingSystem.IsMacOS(), ".NET can't limit the heap of a running process on macOS.");
        string assembly = typeof(StartupHook).Assembly.Location;
        var start = new ProcessStartInfo("dotnet", [assembly, freed])
        {
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["DOTNET_STARTUP_HOOKS"] = assembly,
                ["DOTNET_gcServer"] = "0",
                ["DOTNET_gcConcurrent"] = "0",
            },
        };

        using CancellationTokenSource limit = HangLimit.Start();
        using Process child = Process.Start(start)!;
        await using CancellationTokenRegistration killing = limit.Token.Register(child.Kill);
        string errors = await child.StandardError.ReadToEndAsync(CancellationToken.None);

        Assert.True(await child.StandardOutput.ReadToEndAsync(CancellationToken.None) is Done, errors);
    }

    // Runs in the child process. The gaps that each round leaves are of no use to the buffers of the next.
    internal static void FillAndFragmentHeap(bool freesAll)
    {
        ProcessMemory.Claim();
        long heap = MemoryShares.Of(ProcessMemory.Limit(1L << 30)).Heap;
        int[] sizes = [200 << 10, 4 << 10, 1 << 20, 30 << 10, 39 << 20];
        List<byte[]> held = [];
        for (int round = 0; round < 2 * sizes.Length; round++)
        {
            int size = sizes[round % sizes.Length];
            while (HeapLimit.OfProcess!.HasRoomFor(size))
            {
                held.Add(new byte[size]);
            }

            // Fragmentation must not reduce the memory that requests can use either.
            Assert.InRange(held.Sum(static buffer => buffer.LongLength), heap * 6 / 10, heap * 8 / 10);
            int position = 0;
            held.RemoveAll(_ => freesAll || position++ % 2 == 0);
        }

        Console.Write(Done);
    }
}
