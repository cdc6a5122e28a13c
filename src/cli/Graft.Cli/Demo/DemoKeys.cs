using System.Threading.Channels;

namespace Graft.Cli;

/// <summary>
/// Reads the demo's input one key at a time, or one character at a time from a pipe, until the input ends.
/// </summary>
internal sealed class DemoKeys
{
    private readonly Channel<char> _keys = Channel.CreateUnbounded<char>(
        new UnboundedChannelOptions { SingleReader = true }
    );

    // The shell reads the same keyboard, so reading pauses from the key that opens the shell until the shell exits.
    private readonly object _keyboard = new();
    private bool _isShellOpen;

    private DemoKeys() { }

    internal const char Shell = 's';

    /// <summary>Whether the input is a keyboard, which can be handed to a shell.</summary>
    internal bool IsKeyboard { get; private init; }

    internal ChannelReader<char> Reader => _keys.Reader;

    internal static DemoKeys Listen(Terminal terminal)
    {
        var keys = new DemoKeys { IsKeyboard = terminal.IsInputTerminal };

        // The read blocks and can't be canceled, so use a background thread that doesn't delay process exit.
        new Thread(() => keys.Read(terminal)) { IsBackground = true, Name = "keys" }.Start();
        return keys;
    }

    /// <summary>Resumes reading keys after the shell has exited.</summary>
    internal void Resume()
    {
        lock (_keyboard)
        {
            _isShellOpen = false;
            Monitor.PulseAll(_keyboard);
        }
    }

    private void Read(Terminal terminal)
    {
        while (true)
        {
            int read = terminal.IsInputTerminal ? Console.ReadKey(intercept: true).KeyChar : terminal.In.Read();
            if (read < 0)
            {
                return;
            }

            lock (_keyboard)
            {
                _isShellOpen = read == Shell && IsKeyboard;
                _keys.Writer.TryWrite((char)read);
                while (_isShellOpen)
                {
                    Monitor.Wait(_keyboard);
                }
            }
        }
    }
}
