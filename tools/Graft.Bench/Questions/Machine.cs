using System.Runtime.InteropServices;

namespace Graft.Bench.Answers;

/// <summary>Describes the machine that the benchmarks ran on.</summary>
internal static class Machine
{
    internal static string Describe()
    {
        string processor = RuntimeInformation.OSArchitecture.ToString();
        string system = RuntimeInformation.OSDescription;
        if (OperatingSystem.IsLinux())
        {
            string? model = File.ReadLines("/proc/cpuinfo")
                .FirstOrDefault(static line => line.StartsWith("model name", StringComparison.Ordinal));
            processor = model?.Split(':')[1].Trim() ?? processor;
            system = $"Linux {Environment.OSVersion.Version.ToString(2)}";
        }

        double memory = Math.Ceiling(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / (double)(1 << 30));
        string cores = $"{Environment.ProcessorCount} cores ({processor})";
        return $"Machine: {cores}, {memory:0} GiB, {system}, .NET {Environment.Version}.";
    }
}
