using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Three machines that run <c>graft run</c> for the first time.</summary>
public sealed class FirstStartTests
{
    private const string Started = "The program is started on this machine";

    [Fact]
    public async Task The_application_starts_once_all_machines_are_voters()
    {
        Prerequisite.RequireLinuxX64();
        string root = Directory.CreateTempSubdirectory("graft-first-start-").FullName;
        string[] nodes = [.. Enumerable.Range(0, 3).Select(static _ => $"{FreePorts.Reserve()}")];
        string all = string.Join(',', nodes);
        ProgramMachine[] machines =
        [
            .. nodes.Select(
                (node, at) =>
                    new ProgramMachine(
                        Directory.CreateDirectory(Path.Join(root, $"machine{at}")).FullName,
                        ["run", node, "-c", all, "--data", "data", "--database", "a.db", "--", "sleep", "600"]
                    )
            ),
        ];

        try
        {
            Array.ForEach(machines, static machine => machine.Start());
            await Poll.UntilAsync(() => Array.Exists(machines, HasStarted));
            ProgramMachine first = Array.Find(machines, HasStarted)!;

            string members = first
                .Said.Split(Started)[0]
                .Split('\n')
                .Last(static line => line.Contains("the members of g2 are", StringComparison.Ordinal));

            // A member is listed by name once its name is known, and by address before that.
            Assert.Equal(nodes.Length, members.Split(":voter").Length - 1);
        }
        finally
        {
            foreach (ProgramMachine machine in machines)
            {
                await machine.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }
    }

    private static bool HasStarted(ProgramMachine machine) => machine.Said.Contains(Started, StringComparison.Ordinal);
}
