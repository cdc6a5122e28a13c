using System.ComponentModel;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Gives each machine its own wall clock, makes it jump, and then corrects it.</summary>
internal sealed class WrongClocks
{
    private static readonly TimeSpan LongestWrong = TimeSpan.FromSeconds(16);

    // Offsets in seconds, from a few that a leader tolerates up to half a day.
    private static readonly int[] Errors = [2, 9, 15, 600, 43_200];

    private readonly string _library;

    private WrongClocks(string library) => _library = library;

    /// <summary>Compiles the library that is preloaded into the machines' processes.</summary>
    /// <returns>Null if no C compiler is available.</returns>
    internal static async Task<WrongClocks?> BuildAsync(string directory)
    {
        string library = Path.Join(directory, "clock.so");
        string source = Path.Join(AppContext.BaseDirectory, "clock.c");
        try
        {
            await ShortCommand.RunAsync("cc", ["-O2", "-shared", "-fPIC", "-o", library, source]);
            return new WrongClocks(library);
        }
        catch (Exception exception) when (exception is Win32Exception or IOException)
        {
            return null;
        }
    }

    /// <summary>Gives a machine its own clock.</summary>
    internal void Give(Machine machine)
    {
        Directory.CreateDirectory(machine.Directory);
        Set(machine, 0);
        machine.Environment["LD_PRELOAD"] = _library;
        machine.Environment["GRAFT_CHAOS_CLOCK"] = FileOf(machine);
    }

    internal static async Task JumpAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        int error = Errors[random.Next(0, Errors.Length - 1)];
        Set(machine, random.Chance(500) ? error : -error);
        await Task.Delay(random.Next(TimeSpan.Zero, LongestWrong), cancellation);
        Set(machine, 0);
    }

    private static string FileOf(Machine machine) => Path.Join(machine.Directory, "clock");

    // Overwrite in place, because processes have the file memory-mapped.
    private static void Set(Machine machine, long error)
    {
        using FileStream file = new(FileOf(machine), FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        file.Write(BitConverter.GetBytes(error));
    }
}
