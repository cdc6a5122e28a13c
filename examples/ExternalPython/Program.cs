using System.Text;
using Graft;
using Graft.Network;

// Usage: ExternalPython <directory> <listen address> [<address of a node to join>]
// Each line of standard input is a command, or a query if the line starts with "?".
var options = new NodeOptions
{
    DataDirectory = args[0],
    Listen = NodeAddress.Parse(args[1]),
    Found = args.Length == 2,
};
if (args.Length > 2)
{
    options.Join.Add(NodeAddress.Parse(args[2]));
}

var python = new ExternalOptions { Arguments = { Path.Join(AppContext.BaseDirectory, "bank.py") } };
await using GraftNode node = await GraftNode.StartAsync(options, () =>
    ExternalStateMachine.LongLived("python3", python)
);
Console.WriteLine($"listening on {node.Address}");
while (Console.ReadLine() is { } line)
{
    try
    {
        ReadOnlyMemory<byte> response = line.StartsWith('?')
            ? (await node.Group().QueryAsync(Encoding.UTF8.GetBytes(line[1..].Trim()))).Answer
            : (await node.Group().WriteAsync(Encoding.UTF8.GetBytes(line))).Answer;
        var result = ExternalAnswer.Read(response);
        Console.WriteLine(result.IsError ? $"refused: {result.Text}" : result.Text);
    }
    catch (GraftException failure)
    {
        Console.WriteLine($"failed: {failure.Message}");
    }
}
