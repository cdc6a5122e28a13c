using System.Globalization;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Measures a large database and one with a tenth of the data, and compares them.</summary>
/// <param name="options">The command line options.</param>
/// <param name="size">The size of the large database.</param>
/// <param name="network">The network between the machines.</param>
internal sealed class SizeRun(ChaosOptions options, DatabaseSize size, MachineNetwork network)
{
    /// <summary>Runs to completion.</summary>
    /// <returns>The exit code: 0 if no measurement grew faster than the data.</returns>
    internal async Task<int> RunAsync(CancellationToken cancellation)
    {
        string root = options.Keep ?? Directory.CreateTempSubdirectory("graft-chaos-").FullName;
        Console.WriteLine($"{options.Command}\n  {root}");
        try
        {
            IReadOnlyList<Figure> small = await MeasureAsync(root, size.Tenth, cancellation);
            IReadOnlyList<Figure> large = await MeasureAsync(root, size, cancellation);
            bool hasOutgrown = Compare(small, large);
            if (hasOutgrown)
            {
                Console.WriteLine($"Logs: {root}");
            }
            else if (options.Keep is null)
            {
                Directory.Delete(root, recursive: true);
            }

            return hasOutgrown ? 1 : 0;
        }
        catch (InvalidDataException wrong)
        {
            Console.WriteLine($"FAILED: {wrong.Message}\nLogs and data: {root}");
            return 1;
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            Console.WriteLine("canceled");
            return 1;
        }
    }

    private async Task<IReadOnlyList<Figure>> MeasureAsync(
        string root,
        DatabaseSize measured,
        CancellationToken cancellation
    )
    {
        Console.WriteLine($"{measured}, {measured.Rows} rows, {measured.Clients} clients");
        string directory = Path.Join(root, string.Create(CultureInfo.InvariantCulture, $"{measured.Gigabytes}"));
        var cluster = new SizedCluster(directory, measured, network, new SeededRandom(options.Seed));
        IReadOnlyList<Figure> figures = await cluster.MeasureAsync(cancellation);

        // The disk may not have space for both clusters.
        if (options.Keep is null)
        {
            cluster.DeleteData();
        }

        return figures;
    }

    private bool Compare(IReadOnlyList<Figure> small, IReadOnlyList<Figure> large)
    {
        bool hasOutgrown = false;
        Console.WriteLine($"{"", -62}{size.Tenth, 10}{size, 10}");
        foreach ((Figure before, Figure after) in small.Zip(large))
        {
            bool isWrong = after.HasOutgrown(before, DatabaseSize.Factor);
            hasOutgrown |= isWrong;
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{after.Name, -62}{before.Value, 10:F1}{after.Value, 10:F1}{(isWrong ? "  FAILED" : "")}"
                )
            );
        }

        Console.WriteLine(hasOutgrown ? "FAILED: a measurement grew faster than the data" : "passed");
        return hasOutgrown;
    }
}
