/**
 * Explains wrong input, and guesses what was meant. Those who read input decide what is valid; they
 * come here for the rest of the message. No message quotes a value, which may be secret, except as
 * the proposal of {@link io.github.serfhandler.util.advice.MeantValue}.
 *
 * <ul>
 *   <li>An unknown name: {@link io.github.serfhandler.util.advice.Nearest}, the only "did you
 *       mean".
 *   <li>A duration, address or path: {@link io.github.serfhandler.util.advice.MeantValue}.
 *   <li>An invisible character, or what a tool has left in a text: {@link
 *       io.github.serfhandler.util.advice.SuspectText}.
 *   <li>A document: {@link io.github.serfhandler.util.advice.JsonMistakes}, {@link
 *       io.github.serfhandler.util.advice.YamlMistakes} and, if it is valid but ambiguous, {@link
 *       io.github.serfhandler.util.advice.YamlNotes}.
 *   <li>A file for another tool: {@link io.github.serfhandler.util.advice.ForeignFile}.
 * </ul>
 */
@NullMarked
package io.github.serfhandler.util.advice;

import org.jspecify.annotations.NullMarked;
